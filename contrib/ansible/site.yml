# Protects every host of the inventory: see docs/reference/hosts.md.
- name: Protect the fleet with NetGuard
  hosts: all
  become: true
  gather_facts: false
  roles: [netguard]
