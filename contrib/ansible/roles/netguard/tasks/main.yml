- name: Install the package
  when: netguard_package | length > 0
  vars:
    netguard_copy: "/var/cache/netguard{{ netguard_package | splitext | last }}"
  block:
    - name: Copy the package
      ansible.builtin.copy:
        src: "{{ netguard_package }}"
        dest: "{{ netguard_copy }}"
        mode: "0644"

    - name: Install it on one coordinator at a time
      ansible.builtin.import_tasks: install.yml
      throttle: 1
      when: inventory_hostname in netguard_coordinators

    - name: Install it on the other hosts
      ansible.builtin.import_tasks: install.yml
      when: inventory_hostname not in netguard_coordinators

- name: Read the state of this host
  ansible.builtin.command: netguard status -o json
  register: netguard_status
  check_mode: false
  changed_when: false
  failed_when: false

- name: Create the fleet
  ansible.builtin.include_tasks: init.yml
  when: inventory_hostname == netguard_coordinators[0]

- name: Join the fleet
  ansible.builtin.include_tasks: join.yml
  when: inventory_hostname != netguard_coordinators[0]

- name: Apply the fleet's file
  when: inventory_hostname == netguard_coordinators[0] and netguard_fleet_directory | length > 0
  block:
    - name: Copy its directory
      ansible.builtin.copy:
        src: "{{ netguard_fleet_directory }}/"
        dest: /etc/netguard/fleet/
        mode: "0600"
        directory_mode: "0700"
      diff: false

    - name: Apply it
      ansible.builtin.command: >-
        netguard-admin config apply /etc/netguard/fleet/fleet.yaml -o json {{ '--prune' if netguard_prune | bool else '' }}
      register: netguard_applied
      changed_when: netguard_applied.rc == 0 and (netguard_applied.stdout | from_json).changed
