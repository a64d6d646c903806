# Protects every host of the inventory: see docs/reference/fleet-file.md.
- name: Protect the fleet with NetGuard
  hosts: all
  become: true
  gather_facts: false
  roles: [netguard]
