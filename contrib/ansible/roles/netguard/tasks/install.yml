- name: Install the Debian package
  ansible.builtin.apt:
    deb: "{{ netguard_copy }}"
  when: not netguard_copy.endswith('.rpm')

# A release is signed as a whole, and not inside its rpm.
- name: Install the rpm
  ansible.builtin.dnf:
    name: "{{ netguard_copy }}"
    disable_gpg_check: true
  when: netguard_copy.endswith('.rpm')
