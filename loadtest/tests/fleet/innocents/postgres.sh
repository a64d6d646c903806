# shellcheck shell=bash
# Clients of PostgreSQL, which requires SCRAM and offers TLS.

serve() {
    local programs
    programs=$(printf '%s\n' /usr/lib/postgresql/*/bin | tail -1)
    mkdir database
    echo right >database/password
    certificate database/server
    chown -R nobody database
    as_nobody() { setpriv --reuid nobody --regid nogroup --clear-groups "$programs/$1" -D database/data "${@:2}"; }
    as_nobody initdb --no-sync --no-locale -U ann -A scram-sha-256 --pwfile database/password
    printf '%s\n' "listen_addresses = '*'" "unix_socket_directories = ''" 'fsync = off' 'ssl = on' \
        "ssl_cert_file = '../server.crt'" "ssl_key_file = '../server.key'" >>database/data/postgresql.conf
    echo 'host all all all scram-sha-256' >database/data/pg_hba.conf
    as_nobody pg_ctl -w -l database/log start
    echo 'SELECT 1' >query.sql
}

# pgbench_with SSLMODE: opens a connection for each query, as a PHP application without a pool does.
pgbench_with() {
    PGSSLMODE=$1 PGPASSWORD=right pgbench -h "$HOST" -U ann -n -C -c 2 -t 30 -f query.sql postgres | grep 'processed: 60/60'
}
pgbench_without_tls() { pgbench_with disable; }
pgbench_with_tls() { pgbench_with require; }

pg_isready_checks() {
    for _ in {1..20}; do pg_isready -h "$HOST" -U ann; done
}

# Without a password in its environment, psql connects once to learn that it needs one, and again with it.
psql_with_a_prompt() {
    for _ in {1..10}; do setsid -w psql -h "$HOST" -U ann -c 'SELECT 1' postgres <<<right; done
}

haproxy_pgsql_check() { check_health pgsql 'option pgsql-check user ann' 5432 L7OK; }

attack() {
    for guess in {1..20}; do
        PGSSLMODE=disable PGPASSWORD=wrong-$guess psql -h "$HOST" -U ann -c 'SELECT 1' postgres || true
    done
}
