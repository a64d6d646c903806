# A reinstalled first coordinator would begin a second fleet.
- name: Check that no other coordinator has a fleet; if one has, list it first
  ansible.builtin.find:
    paths: [/var/lib/netguard, /var/lib/netguard/coordinator]
    patterns: [host.json, node.json]
  delegate_to: "{{ item }}"
  loop: "{{ netguard_coordinators[1:] }}"
  register: netguard_other
  failed_when: netguard_other.matched > 0
  when: netguard_status.stdout | length == 0

- name: Run netguard init
  ansible.builtin.command:
    argv: "{{ ['netguard', 'init', '-o', 'json'] + netguard_options }}"
  register: netguard_init
  changed_when: netguard_init.rc == 0 and (netguard_init.stdout | from_json).changed
  failed_when: false
  # The output has tokens.
  no_log: true

- name: Report why it has failed
  ansible.builtin.fail:
    msg: "{{ netguard_init.stderr | default(netguard_init.msg) }}"
  when: netguard_init.rc | default(0) != 0
