# shellcheck shell=bash
# Clients of sshd. The user ann exists only for this sshd, which listens on the ports 22 and 2222.

serve() {
    mkdir -p ann/.ssh keys
    for key in right other; do ssh-keygen -q -t ed25519 -N '' -f "keys/$key"; done
    ssh-keygen -q -t ed25519 -N '' -f host-key
    cp keys/right.pub ann/.ssh/authorized_keys
    git init -q ann/project
    git -C ann/project -c user.name=Ann -c user.email=ann@shop.example commit -q --allow-empty -m First
    echo text >ann/notes
    chown -R 4711:4711 ann
    { grep -E '^(root|sshd):' /etc/passwd; echo "ann:$(openssl passwd -6 right):4711:4711::$PWD/ann:/bin/sh"; } >users
    printf '%s\n' 'Port 22' 'Port 2222' "HostKey $PWD/host-key" 'PidFile none' 'UsePAM no' 'StrictModes no' \
        'AllowUsers ann' 'MaxStartups 100' 'Subsystem sftp internal-sftp' >sshd_config
    [ "$LOGS" = yes ] || echo 'LogLevel QUIET' >>sshd_config
    printf '%s\n' 'User ann' 'StrictHostKeyChecking no' 'UserKnownHostsFile /dev/null' 'LogLevel ERROR' \
        'IdentitiesOnly yes' 'KexAlgorithms curve25519-sha256' >ssh_config
    unshare --mount sh -c "mount --bind users /etc/passwd && /usr/sbin/sshd -f $PWD/sshd_config"
    eventually listens 22
}

ssh_with() { echo "ssh -F $PWD/ssh_config -o BatchMode=yes -i $PWD/keys/$1"; }

git_fetches() {
    GIT_SSH_COMMAND=$(ssh_with right)
    export GIT_SSH_COMMAND
    git clone -q "$HOST:project" clone
    for _ in {1..10}; do git -C clone fetch; done
}

git_with_the_wrong_key() {
    GIT_SSH_COMMAND=$(ssh_with other)
    export GIT_SSH_COMMAND
    for _ in {1..10}; do fails_with 'Permission denied' git ls-remote "$HOST:project"; done
}

# ssh-copy-id tries each key in a connection of its own, and then logs in with the password.
ssh_copy_id() {
    mkdir -p .ssh copied
    printf '#!/bin/sh\necho right\n' >askpass
    chmod +x askpass
    eval "$(ssh-agent)"
    for port in 22 2222; do
        ssh-add -D
        for key in "copied/$port"-{1..6}; do ssh-keygen -q -t ed25519 -N '' -f "$key" && ssh-add "$key"; done
        SSH_ASKPASS=$PWD/askpass SSH_ASKPASS_REQUIRE=force ssh-copy-id -F ssh_config -p "$port" "$HOST" >"copied/$port.out"
        has_lines 1 'added: 6' "copied/$port.out"
    done
}

ssh_keyscan() {
    for port in 22 2222 22; do ssh-keyscan -p "$port" "$HOST" | grep ssh-ed25519; done
}

rsync_runs() {
    for run in {1..10}; do rsync -e "$(ssh_with right)" "$HOST:notes" "rsync-$run" && cmp ann/notes "rsync-$run" || return; done
}

scp_runs() {
    for run in {1..10}; do scp -F ssh_config -i keys/right "$HOST:notes" "scp-$run" && cmp ann/notes "scp-$run" || return; done
}

# A script that runs one command without output in each connection: the shortest sessions that are accepted.
ssh_commands() {
    for _ in {1..10}; do $(ssh_with right) "$HOST" true; done
}

# ansible_with NAME PIPELINING OPTIONS_OF_SSH
ansible_with() {
    echo '[{hosts: all, gather_facts: false, tasks: [{ping: {}, loop: [1, 2, 3]}, {raw: "true", loop: [1, 2, 3, 4]}]}]' >"$1.yaml"
    LC_ALL=C.UTF-8 ANSIBLE_HOME=$PWD/$1 ANSIBLE_SSH_CONTROL_PATH_DIR=$PWD/$1 ANSIBLE_PIPELINING=$2 \
        ANSIBLE_SSH_ARGS="-F $PWD/ssh_config $3" ansible-playbook -i "$HOST," --private-key keys/right \
        -e ansible_python_interpreter=/usr/bin/python3 "$1.yaml"
}
ansible_with_one_connection() { ansible_with shared false '-o ControlMaster=auto -o ControlPersist=2s'; }
ansible_with_many_connections() { ansible_with separate false ''; }
ansible_with_pipelining() { ansible_with pipelined true ''; }

attack() {
    seq -f 'wrong-%g' 16 >passwords
    hydra -I -l ann -P passwords -t 8 "ssh://$HOST"
}

# A bot that tries one name after another, without any password.
try_names() {
    for name in root admin oracle git; do $(ssh_with other) -o ConnectTimeout=5 -l "$name" "$HOST" true || true; done
}
