# shellcheck shell=bash
# An old server: Debian 11 with legacy iptables, Apache, and vsftpd with a passive range that the firewall partly closes.
set_up() {
    add_user
    a2enmod -q ssl >/dev/null
    a2ensite -q default-ssl >/dev/null
    printf '%s\n' ssl_enable=YES require_ssl_reuse=NO pasv_min_port=40000 pasv_max_port=40099 >>/etc/vsftpd.conf
    systemctl restart apache2 vsftpd
    for program in iptables ip6tables; do
        update-alternatives --quiet --set $program /usr/sbin/$program-legacy
        $program -A INPUT -i lo -j ACCEPT
        $program -A INPUT -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT
        $program -A INPUT -p tcp -m multiport --dports 21,22,443,40000:40059 -j ACCEPT
        $program -A INPUT -p tcp -j DROP
    done
    iptables-save >/etc/iptables/rules.v4
    ip6tables-save >/etc/iptables/rules.v6
}

install_package() { apt-get install --no-install-recommends ./netguard-static_*.deb; }
check_more() { connect_website 443 netguard proxy-config apache --install; }
check_last() { remove_netguard apache2; }
