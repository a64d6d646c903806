//! The patterns of attacks, in the normalised form that [`super::normalise`] produces; a test checks this.
//!
//! A group is one piece of evidence: it counts once, however many of its patterns match. Groups whose weights
//! add up to [`THRESHOLD`] make an attack. The classes follow the OWASP Core Rule Set (families 913 and 930
//! to 944). Patterns and weights are our own, chosen so that prose about an attack does not match.

use super::{Attack, context::MatchContext};

/// The positions of a piece in a request, as a set of bits.
pub(super) type PlaceSet = u8;
pub(super) const PATH: PlaceSet = 1;
pub(super) const VALUE: PlaceSet = 1 << 1;
/// A parameter that contains a search term.
pub(super) const PROSE: PlaceSet = 1 << 2;
pub(super) const AGENT: PlaceSet = 1 << 3;
/// Method and host.
pub(super) const OTHER: PlaceSet = 1 << 4;
/// Any other header. It is searched only for attacks that work in every header.
pub(super) const HEADER: PlaceSet = 1 << 5;
/// Combined with [`VALUE`] or [`PROSE`]: escapes are already decoded, and a plus is a plus.
pub(super) const DECODED: PlaceSet = 1 << 6;
const ANYWHERE: PlaceSet = PATH | VALUE | PROSE | AGENT | OTHER;
const TARGET: PlaceSet = PATH | VALUE | PROSE;
/// Places where neither commands nor code are legitimate, nor questions about them.
const INPUT: PlaceSet = PATH | VALUE;

pub(super) const THRESHOLD: u8 = 10;
/// Weight of escaped dots in a path that also contains `../` (CVE-2021-41773, CVE-2021-42013).
pub(super) const ESCAPED_DOTS_WEIGHT: u8 = 7;
/// Weight of a missing page: half the threshold, so that only a page in the last group of [`SCAN`] exceeds
/// it.
pub(super) const NOT_FOUND_WEIGHT: u8 = 5;

#[derive(Debug)]
pub(super) struct PatternGroup {
    pub(super) weight: u8,
    pub(super) places: PlaceSet,
    pub(super) context: MatchContext,
    pub(super) texts: &'static [&'static str],
}

/// Creates a group that makes an attack by itself.
const fn strong(texts: &'static [&'static str]) -> PatternGroup {
    weak(THRESHOLD, texts)
}

const fn weak(weight: u8, texts: &'static [&'static str]) -> PatternGroup {
    PatternGroup { weight, places: ANYWHERE, context: MatchContext::Word, texts }
}

impl PatternGroup {
    const fn only_in(self, places: PlaceSet) -> Self {
        Self { places, ..self }
    }

    const fn in_context(self, context: MatchContext) -> Self {
        Self { context, ..self }
    }
}

pub(super) const TABLE: [(Attack, &[PatternGroup]); 5] = [
    (Attack::Sqli, SQLI),
    (Attack::Xss, XSS),
    (Attack::PathTraversal, PATH_TRAVERSAL),
    (Attack::Rce, RCE),
    (Attack::Scan, SCAN),
];

#[rustfmt::skip]
const SQLI: &[PatternGroup] = &[
    strong(&["or", "and", "xor", "having", "where", "||", "&&"]).in_context(MatchContext::Comparison),
    // Delays, and errors that contain the result: the ways to read the result of a blind injection.
    strong(&[
        "and sleep(", "or sleep(", "xor sleep(", "and(select", "or(select", "select sleep(", "select(sleep(",
        "select(0)from(select", ",sleep(", "+sleep(", "and benchmark(", "or benchmark(", "select benchmark(",
        "select pg_sleep(", "||pg_sleep(", "and pg_sleep(", "or pg_sleep(", "and extractvalue(",
        "or extractvalue(", "and updatexml(", "or updatexml(", "extractvalue(1,", "updatexml(1,",
        "dbms_pipe.receive_message('", "dbms_pipe.receive_message(chr(", "procedure analyse(extractvalue(",
        "and ascii(", "or ascii(", "and substring(", "and ord(mid(", "and exists(select", "or exists(select",
        "rlike(select",
    ]),
    // Access to the operating system, and delays on SQL Server.
    weak(7, &[
        "exec xp_cmdshell", "exec master", "exec sp_configure", "execute master", "into outfile",
        "into dumpfile", "waitfor delay", "waitfor time",
    ]),
    // The rest of the statement is cut off directly after a closed quote.
    strong(&[
        "'--\n", "'-- -\n", "'#\n", "' --\n", "' -- -\n", "' #\n", "'/*\n", "' /*\n", "')--\n", "')#\n",
        "\"--\n", "\" --\n",
    ]).only_in(VALUE | PATH),
    weak(6, &[
        "union select", "union all select", "union distinct select", "union(select", "union all(select",
    ]),
    weak(5, &[
        "select null", "select(null", ",null", "null,", "select 1,", "select 0,", ",1,2", ",2,3", ",2--",
        "select @@", "@@version", "version()", "user()", "database()", "current_user", "concat(",
        "concat_ws(", "group_concat(", "char(", "chr(", "0x3a", "0x7e", "load_file(", "cast(", "convert(int",
        "unhex(", "hex(",
    ]),
    weak(5, &[
        "information_schema", "sqlite_master", "sysobjects", "syscolumns", "pg_catalog", "pg_shadow",
        "mysql.user", "all_tables", "from dual", "from users", "from user", "from admin", "from members",
        "from accounts", "username,password", "password from", "table_name",
    ]),
    weak(6, &[
        ";drop table", ";drop database", ";insert into", ";delete from", ";update ", ";select ", ";exec ",
        ";declare @", ";shutdown", ";truncate table", ";alter table", ";create table", ";waitfor ",
    ]),
    weak(6, &[
        "sleep(", "pg_sleep(", "benchmark(", "extractvalue(", "updatexml(", "xp_cmdshell", "randomblob(",
        "utl_http.request", "utl_inaddr.", "procedure analyse(",
    ]),
    weak(6, &["=(select", ",(select", "||(select", " (select", ">(select", "<(select"]),
    // Ends a string and continues the statement. `O'Brien and Sons` has no blank there.
    weak(5, &[
        "' or ", "'or ", "' and ", "'and ", "' union", "'union", "' order by", "' group by", "' having",
        "'||", "'+(", "';", "'+'", "\" or ", "\" and ", "\" union", "\" order by", "\";", "')union", "' xor ",
        "' rlike ", "'&&", "' in(", "')order by", "')group by", "\")union", "\")order by",
    ]).only_in(TARGET),
    // Ends a number and continues the statement.
    weak(4, &["=-1 ", "=1 ", "=0 ", "=-1)", "=1)", "=1;", "=-1;", "=0;"]).only_in(TARGET),
    // Cuts off the rest of the statement.
    weak(5, &["--\n", "-- -\n", " #\n", ")#\n", "/*\n", "--+", "1#\n", "null#\n"]).only_in(TARGET),
    // The same as sqlmap writes it, with random letters behind the comment.
    weak(5, &["-- "]).in_context(MatchContext::Comment).only_in(TARGET),
    // Words that filters in other languages contain as well: JQL, OData.
    weak(4, &[
        "order by", "group by", "procedure", "limit 0,1", "limit 1", "rlike", "regexp", "case when", "iif(",
    ]),
];

#[rustfmt::skip]
const HANDLERS: &[&str] = &[
    "onerror=", "onload=", "onclick=", "ondblclick=", "onmouseover=", "onmouseenter=", "onmousemove=",
    "onmouseout=", "onmousedown=", "onmouseup=", "onfocus=", "onfocusin=", "onblur=", "ontoggle=", "onbegin=",
    "onstart=", "onfinish=", "onanimationstart=", "onanimationend=", "ontransitionend=", "onpointerenter=",
    "onpointerover=", "onpointerdown=", "onpageshow=", "onhashchange=", "onresize=", "onscroll=",
    "onscrollend=", "onwheel=", "onkeypress=", "onkeydown=", "onkeyup=", "onsubmit=", "onchange=", "oninput=",
    "oncut=", "oncopy=", "onpaste=", "ondrag=", "onbeforetoggle=", "oncanplay=", "onloadstart=",
    "onauxclick=", "oncontextmenu=", "onunload=", "onbeforeunload=", "onmessage=", "onpropertychange=",
    "onreadystatechange=",
];

#[rustfmt::skip]
const XSS: &[PatternGroup] = &[
    strong(&["<script src=", "<script/src=", "<script>alert", "<script>prompt", "<script>confirm"]),
    // Ends a string within a script.
    strong(&[
        "';alert(", "\";alert(", "');alert(", "\");alert(", "'-alert(", "\"-alert(", "'-prompt(",
        "\"-prompt(", "'-confirm(", "\"-confirm(", "'+alert(", "\"+alert(",
    ]),
    weak(6, &["<script"]),
    // Not in a path, because simple crawlers request these as links.
    weak(6, &[
        "javascript:", "vbscript:", "data:text/html", "srcdoc=",
    ]).in_context(MatchContext::WordStart).only_in(VALUE | PROSE),
    // Event handlers, which run when the page is shown or used.
    weak(6, HANDLERS).only_in(VALUE | PROSE | AGENT | OTHER),
    weak(4, HANDLERS).only_in(PATH),
    // Typical actions of a payload that demonstrates the vulnerability.
    weak(4, &[
        "alert(", "alert`", "prompt(", "prompt`", "confirm(", "confirm`", "eval(", "atob(", "fetch(",
        "import(", "settimeout(", "fromcharcode(", "document.cookie", "document.domain", "document.location",
        "document.write", "document.body", "window.location", "location.href", "top[", "self[", "window[",
        "this[", "constructor(", "constructor.constructor", "console.log(", "throw onerror", "localstorage",
        "sessionstorage", "xmlhttprequest", "$.getscript(", "print()",
    ]),
    weak(4, &[
        "<svg", "<img", "<image", "<iframe", "<frame", "<body", "<details", "<marquee", "<video", "<audio",
        "<object", "<embed", "<math", "<input", "<button", "<textarea", "<select", "<a ", "<a/", "<base",
        "<link", "<meta", "<style", "<form", "<isindex", "<keygen", "<table", "<div", "<x ", "<p ", "<b ",
        "<source", "<animate", "<set", "<foreignobject", "<html", "<title", "<xss", "<noscript", "<template",
    ]),
    // Ends an attribute and continues with markup.
    weak(5, &[
        "\"><", "'><", "\" ><", "</script><", "</title><", "</textarea><", "--><", "\" on", "' on",
    ]).in_context(MatchContext::WordStart).only_in(VALUE | PROSE),
];

#[rustfmt::skip]
const PATH_TRAVERSAL: &[PatternGroup] = &[
    weak(3, &["../", "/..\n"]),
    weak(3, &["../../"]),
    // Three levels in a parameter. In a path it takes four, because crawlers that resolve links wrongly
    // request such paths.
    weak(4, &["../../../"]).only_in(VALUE | PROSE),
    weak(4, &["../../../../"]).only_in(PATH),
    // Tomcat behind a proxy: for the proxy `..;` is a name, for Tomcat the parent directory (CVE-2020-5902).
    strong(&["/..;/"]).only_in(PATH),
    // Files that are typically read to demonstrate the vulnerability.
    weak(7, &[
        "etc/passwd", "etc/shadow", "etc/group", "etc/groups", "etc/hosts", "etc/issue", "etc/crontab",
        "etc/sudoers", "etc/mysql/my.cnf", "etc/apache2/", "etc/nginx/", "etc/httpd/", "etc/ssh/",
        "proc/self/", "proc/version", "proc/1/", "var/log/apache", "var/log/nginx", "var/log/auth.log",
        "root/.ssh/", ".ssh/id_rsa", ".aws/credentials", "win.ini", "system.ini", "boot.ini",
        "windows/system32", "winnt/system32", "drivers/etc/hosts", "windows/repair/sam", "web-inf/web.xml",
        "wp-config.php", "web.config", "inetpub/", "config.php", "config.inc.php", "configuration.php",
        "settings.php", "settings.py", "database.yml",
    ]),
    // At the beginning of a path or value: the file itself, not a text that mentions it.
    weak(3, &[
        "\n/etc/", "\n/proc/self/", "\n/proc/version", "\n/c:/", "\n/web-inf/", "\n/root/.ssh/",
    ]).only_in(PATH),
    weak(3, &[
        "=/etc/passwd", "=/etc/shadow", "=/etc/group", "=/etc/hosts", "=/etc/issue", "=/proc/", "=/root/",
        "=/windows/", "=/winnt/", "=c:/", "=file:/", "=/c:/", "=/web-inf/",
    ]).only_in(VALUE),
    // Reads the source of a page instead of running it (PHP).
    strong(&[
        "php:/filter/", "php:/filter/convert.base64-encode/resource", "=zip:/", "=phar:/",
    ]).only_in(TARGET),
];

#[rustfmt::skip]
const RCE: &[PatternGroup] = &[
    // Log4Shell (CVE-2021-44228) with a server address, without which it has no effect, and the ways to hide
    // `jndi` from a search.
    strong(&[
        "${jndi:ldap:/", "${jndi:ldaps:/", "${jndi:rmi:/", "${jndi:dns:/", "${jndi:iiop:/", "${jndi:corba:/",
        "${jndi:nis:/", "${jndi:nds:/", "${jndi:http:/", "${jndi:https:/", "${jndi:$", "${lower:", "${upper:",
        "${::-", "}ndi:",
    ]).only_in(ANYWHERE | HEADER).in_context(MatchContext::WordStart),
    // Shellshock (CVE-2014-6271): a variable that contains a function followed by a command.
    strong(&[
        "\n(){", "(){ :;}", "(){:;}", "(){ _;}", "(){ ignored;}", "(){ test;}",
    ]).only_in(ANYWHERE | HEADER).in_context(MatchContext::WordStart),
    strong(&[
        "/dev/tcp/", "/bin/sh -c", "/bin/bash -c", "/bin/bash -i", "$(id)", "$(sleep ", "=`id`", "$(whoami)",
        "`whoami`", "${ifs}", "$ifs$9", "cmd.exe /c", "cmd.exe?/c", "cmd /c ", "powershell -e",
        "powershell.exe -", "certutil -urlcache", "certutil.exe -urlcache",
    ]).only_in(INPUT),
    strong(&[
        "cat /", "cat ../", "cat<", "ls -", "ls /", "whoami", "uname -", "ifconfig", "ipconfig", "ping -c",
        "ping -n", "ping -i", "nslookup ", "wget http", "wget -", "curl http", "curl -", "nc -", "ncat ",
        "bash -", "sh -", "rm -", "chmod ", "cd /", "tftp ", "busybox ", "python -c", "python3 -c", "perl -e",
        "php -r", "sleep 5", "sleep 10", "type c:", "dir c:", "net user", "/bin/", "/usr/bin/", "touch /",
        "expr ", "set /a",
    ]).only_in(INPUT).in_context(MatchContext::Command),
    weak(6, &[
        "id", "ls", "ps", "pwd", "dir", "env", "echo", "set", "ver", "w", "netstat",
    ]).only_in(INPUT).in_context(MatchContext::Command),
    // Requests to a web shell that was installed earlier.
    weak(5, &[
        "\ncmd=", "\nexec=", "\ncommand=", "\nexecute=", "\nshell=", "\nrun=", "\nping=", "\nip=", "\nhost=",
        "=127.0.0.1;", "=127.0.0.1|", "=127.0.0.1&", "=localhost;", "=localhost|", "=8.8.8.8;", "=8.8.8.8|",
    ]).only_in(VALUE).in_context(MatchContext::WordStart),
    weak(5, &[
        "=cat /", "=ls -", "=ls /", "=uname -", "=wget http", "=curl http", "=rm -rf", "=id;", "=whoami;",
        "=cd /", "=nc -", "=/bin/", "=bash -", "=sh -",
    ]).only_in(VALUE),
    weak(5, &["/tmp/", "/etc/passwd", "/etc/shadow", "/dev/null"]).only_in(VALUE),
    // Makes PHP include a remote page. The question mark turns what the application appends into a query.
    weak(5, &["=http:/", "=https:/", "=ftp:/"]).only_in(VALUE),
    weak(5, &[".txt?\n", ".txt??\n"]).only_in(VALUE),
    // PHP code to be executed: CVE-2012-1823, CVE-2024-4577, CVE-2018-20062 (ThinkPHP).
    strong(&[
        "<?php", "<?=", "php:/input", "expect:/", "allow_url_include=", "allow_url_include ",
        "auto_prepend_file=", "data:/text/plain;base64", "data:text/plain;base64,pd9",
        "think/app/invokefunction", "call_user_func_array", "eval(base64_decode(", "eval($_", "system($_",
        "assert($_", "print(md5(", "die(md5(", "die(@md5(", "echo(md5(", "${@print(", "phpinfo();die",
        "{${phpinfo()", "{{phpinfo()", "<!--#exec",
    ]).only_in(INPUT).in_context(MatchContext::WordStart),
    weak(6, &[
        "system(", "passthru(", "shell_exec(", "popen(", "proc_open(", "phpinfo(", "exec(", "assert(",
        "eval(", "base64_decode(",
    ]).only_in(INPUT),
    weak(5, &[
        "=system(", "=passthru(", "=shell_exec(", "=popen(", "=proc_open(", "=phpinfo(", "=exec(", "=assert(",
        "=eval(", "=;", "=${", "={$", "='.", "=\".", "=@", ";system(", ";phpinfo(",
    ]).only_in(VALUE).in_context(MatchContext::WordStart),
    // Java: Struts (CVE-2017-5638, CVE-2018-11776), Confluence (CVE-2022-26134), Spring (CVE-2022-22963, -22965), JSP.
    strong(&[
        "getruntime()", "java.lang.runtime", "java.lang.processbuilder", "java.lang.process",
        "#_memberaccess", "ognl.ognlcontext", "@ognl", "%{(#", "${(#", "${#", "%{#",
        "class.module.classloader", "class.classloader.", "t(java.lang", "<%@page", "<%@ page", "<%=",
        "javax.script.scriptenginemanager",
    ]).only_in(INPUT).in_context(MatchContext::WordStart),
    // Templates and scripts in other languages.
    strong(&[
        "__import__('os", "__import__(\"os", "{{7*7}}", "#{7*7}", "${7*7}", "{{7*'7'}}", "{{config.",
        "{{self.", "__globals__", "__subclasses__()", "child_process').exec", "child_process\").exec",
        "<%=7*7",
    ]).only_in(TARGET).in_context(MatchContext::WordStart),
];

#[rustfmt::skip]
pub(super) const SCAN: &[PatternGroup] = &[
    // Vulnerability scanners that identify themselves, without crawlers that only index pages and respect
    // `robots.txt`.
    strong(&[
        "sqlmap", "nikto", "nmap scripting engine", "nmap nse", "masscan", "zgrab", "nuclei", "gobuster",
        "dirbuster", "wpscan", "acunetix", "nessus", "openvas", "w3af", "arachni", "wfuzz",
        "fuzz faster u fool", "feroxbuster", "havij", "jaeles", "netsparker", "invicti", "whatweb",
        "joomscan", "skipfish", "burpcollaborator", "zmeu", "morfeus", "muieblackcat", "dirsearch", "dirb",
        "commix", "fimap", "dotdotpwn", "webinspect", "appscan", "qualys was", "l9explore", "l9tcpid",
        "projectdiscovery", "sqlninja", "bsqlbf", "xsser", "xsstrike", "droopescan", "cmsmap",
        "libredtail-http", "detectify", "n-stealth",
    ]).only_in(AGENT),
    // Secrets that are never a web page: settings, keys, histories. `/.git/HEAD` is missing, because `git
    // clone` requests it too.
    strong(&[
        "/.env", "/.git/config", "/.git/index", "/.git/logs/head", "/.aws/credentials", "/.aws/config",
        "/.ssh/id_rsa", "/.ssh/authorized_keys", "/.bash_history", "/.mysql_history", "/.htpasswd", "/.npmrc",
        "/.pgpass", "/.docker/config.json", "/.kube/config", "/.vscode/sftp.json", "/.svn/entries",
        "/.svn/wc.db", "/wp-config.php.bak", "/wp-config.php~", "/wp-config.bak", "/wp-config.php.old",
        "/wp-config.php.save", "/wp-config.txt",
    ]).only_in(PATH),
    // Vulnerable or malicious pages: PHPUnit (CVE-2017-9841), phpMyAdmin (CVE-2009-1151), Huawei
    // (CVE-2017-17215), web shells, and pages that scanners request to get an error response.
    strong(&[
        "phpunit/src/util/php/eval-stdin.php", "/eval-stdin.php", "/scripts/setup.php",
        "/ctrlt/deviceupgrade_1", "/boaform/formping", "/muieblackcat", "/w00tw00t", "/nice ports,/tri",
        "/nmaplowercheck", "/nmapuppercheck", "/nmap/folder/check", "/evox/about", "/c99.php", "/r57.php",
        "/wso.php", "/webshell.php", "/rfiinc.txt",
    ]).only_in(PATH).in_context(MatchContext::WordStart),
    strong(&[
        "/rfiinc.txt", "/cgi-bin/test-cgi", "/cgi-bin/php", "/cgi-bin/php4", "/cgi-bin/php5",
    ]).only_in(TARGET),
    // Pages with legitimate users where they are installed. They count only if they are missing, see
    // `inspect_not_found`.
    weak(5, &[
        "/wp-login.php", "/xmlrpc.php", "/wp-admin/", "/wp-includes/wlwmanifest.xml", "/administrator/",
        "/phpmyadmin", "/pma/", "/myadmin/", "/mysqladmin/", "/adminer", "/phpinfo", "/.git/", "/.svn/",
        "/.hg/", "/.htaccess", "/.bashrc", "/.profile", "/.config", "/.cvs", "/.ssh/", "/.aws/", "/cgi-bin/",
        "/hnap1", "/manager/html", "/solr/admin/", "/actuator/", "/server-status", "/jenkins/", "/_ignition/",
        "/telescope/requests", "/setup.cgi", "/owa/auth/", "/ecp/",
        "/remote/fgt_lang", "/remote/login", "/+cscoe+/", "/dana-na/", "/geoserver/web/", "/wp-config",
        "/backup.sql", "/dump.sql", "/backup.zip", "/fckeditor/", "/phpunit/", "/druid/", "/nacos/",
        "/hudson/", "/boaform/", "/gponform/", "/jmx-console/",
    ]).only_in(PATH).in_context(MatchContext::WordStart),
];
