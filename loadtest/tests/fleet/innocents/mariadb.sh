# shellcheck shell=bash
# Clients of MariaDB.

serve() {
    local options=(--no-defaults --user=nobody --datadir="$PWD/database")
    install -d -o nobody database
    mariadb-install-db "${options[@]}" --skip-test-db
    printf '%s\n' 'CREATE USER haproxy;' "CREATE USER ann IDENTIFIED BY 'right';" >users.sql
    mariadbd "${options[@]}" --socket="$PWD/database/socket" --skip-name-resolve --init-file="$PWD/users.sql" &
    eventually mariadb --no-defaults --socket=database/socket -u ann -pright -e 'SELECT 1'
}

short_connections() {
    for _ in {1..20}; do mariadb --no-defaults -h "$HOST" -u ann -pright -e 'SELECT 1'; done
}

haproxy_mysql_check() { check_health login 'option mysql-check user haproxy' 3306 L7OK; }
haproxy_mysql_check_without_a_user() { check_health greeting 'option mysql-check' 3306 L7OK; }
haproxy_tcp_check() { check_health tcp '' 3306 L4OK; }

attack() {
    for guess in {1..20}; do mariadb --no-defaults -h "$HOST" -u ann "-pwrong-$guess" -e 'SELECT 1' || true; done
}
