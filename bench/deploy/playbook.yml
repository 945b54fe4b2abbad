# The one-script deploy. Each version's archive stays on the servers, so --skip-tags=upload returns to an earlier one.
- name: Upload to all servers at once
  hosts: web
  gather_facts: false
  tags: upload
  tasks:
    - name: Copy the archive
      ansible.builtin.copy:
        src: app.tar.gz
        dest: /srv/releases/{{ version }}/

- name: Update one server at a time
  hosts: web
  gather_facts: false
  serial: 1
  tasks:
    - name: Install the version
      ansible.builtin.script:
        cmd: deploy.sh
        executable: sh
        chdir: /srv/releases/{{ version }}

    - name: Wait until it answers
      ansible.builtin.command: "{{ check }}"
      register: answer
      until: answer.rc == 0
      retries: 60
      delay: 1
