- name: Join with a token for this host alone
  vars:
    netguard_is_coordinator: "{{ inventory_hostname in netguard_coordinators }}"
  block:
    - name: Create a token
      ansible.builtin.command: >-
        netguard-admin token create --role {{ 'coordinator' if netguard_is_coordinator else 'host' }} --uses 1 --ttl 1h
      delegate_to: "{{ netguard_coordinators[0] }}"
      register: netguard_token
      changed_when: true
      no_log: true
      when: >-
        netguard_status.rc != 0
        or (netguard_status.stdout | from_json).alone | default(false)
        or (netguard_is_coordinator and 'coordinator' not in (netguard_status.stdout | from_json).roles)

    - name: Run netguard join
      ansible.builtin.command:
        argv: "{{ ['netguard', 'join', '-', '-o', 'json'] + (['--coordinator'] if netguard_is_coordinator else []) + netguard_options }}"
        stdin: "{{ netguard_token.stdout | default('') }}"
      register: netguard_join
      changed_when: netguard_join.rc == 0 and (netguard_join.stdout | from_json).changed
      failed_when: false
      no_log: true

    - name: Report why it has failed
      ansible.builtin.fail:
        msg: "{{ netguard_join.stderr | default(netguard_join.msg) }}"
      when: netguard_join.rc | default(0) != 0
