use super::get;
use crate::{AttackDetector, HttpRequest};

#[test]
fn ordinary_requests_raise_no_alarm() {
    let mut detector = AttackDetector::new();
    let mut alarms = Vec::new();
    for target in TARGETS {
        let attacks = detector.inspect(&get(target.as_bytes()));
        if !attacks.is_empty() {
            alarms.push((target, attacks.names().collect::<Vec<_>>()));
        }
    }
    assert!(alarms.is_empty(), "{alarms:#?}");
}

const TARGETS: &[&str] = &[
    // Browsing.
    "/",
    "*",
    "/index.html",
    "/favicon.ico",
    "/robots.txt",
    "/.well-known/acme-challenge/FMuukC2JOJ5HKmLBujjE_BkDo",
    "/wp-content/themes/astra/assets/js/minified/style.min.js?ver=4.6.8",
    "/wp-login.php?redirect_to=https%3A%2F%2Fexample.org%2Fwp-admin%2F&reauth=1",
    "/wp-admin/load-scripts.php?c=0&load%5Bchunk_0%5D=jquery-core,jquery-migrate,utils&ver=6.4",
    "/wp-admin/admin-ajax.php?action=heartbeat",
    "/phpmyadmin/index.php?route=/sql&db=shop&table=orders",
    "/cgi-bin/micromsg-bin/rtkvreport",
    "/cgi-bin/mailman/listinfo/users",
    "/blog/tags/:(",
    "/scripts/?C=M;O=A",
    "/projects/xdotool%3E",
    "/scripts//%22$%7BWEBLOC%7D/view.php?file=$%7Blinkto%7D%5C%22",
    "/page.html%22%20onclick=%22window.open(this.href)",
    "/javascript:void(0)",
    "/en/javascript:window.print()",
    "/docs/../css/site.css",
    "/a/b/c/../../img/logo.png",
    "/files/report%2Epdf",
    "/wiki/Select_(SQL)",
    "/wiki/Union_(set_theory)",
    "/wiki//etc/passwd",
    "/questions/1234/what-does-etc-passwd-mean",
    "/man/5/passwd",
    "/login?next=%2Faccount%2F",
    "/login?return=..%2Fhome",
    "/go?return=%2E%2E%2Fdefault%2Easp",
    "/go?to=../../products/index.html",
    "/redirect?url=https%3A%2F%2Fwww.example.com%2Fa%3Fb%3D1%26c%3D2%23top",
    "/share?u=http%3A%2F%2Fexample.org%2F%3Fq%3D%2527quoted%2527",
    "/?utm_source=feed&utm_medium=rss&utm_campaign=Feed%3A+semicomplete%2Fmain+%28semicomplete.com+-+Jordan+Sissel%29",
    "/list?a=1&amp;id=5&amp;ls=2&amp;sort=asc",
    // Searches by people.
    "/search?q=select+your+union+rep",
    "/search?q=drop+table+saw",
    "/search?q=O%27Brien",
    "/search?q=O%27Brien+and+Sons+or+O%27Neill",
    "/search?q=i+%3C3+you",
    "/search?q=rock+%27n%27+roll+or+jazz",
    "/search?q=%22exact+phrase%22+or+%22another+one%22",
    "/search?q=%27best%27+and+%27worst%27+films",
    "/search?q=student+union+select+committee+from+1970",
    "/search?q=sql+union+select+example",
    "/search?q=mysql+union+vs+union+all+select",
    "/search?q=select+*+from+users+where+id%3D1",
    "/search?q=how+to+update+a+table+set+in+html",
    "/search?q=insert+into+the+slot%3B+delete+from+list",
    "/search?q=why+where+1%3D1+in+sql",
    "/search?q=python+time.sleep(5)+example",
    "/search?q=c%23+or+%27java%27",
    "/search?q=c%2B%2B+--",
    "/search?q=what+does+%3Cscript%3E+do",
    "/search?q=close+%3Cscript%3E+with+%3C%2Fscript%3E",
    "/search?q=javascript+alert()+function",
    "/search?q=img+onerror%3D+attribute",
    "/search?q=%2Fetc%2Fpasswd",
    "/search?q=%2Fetc%2Fpasswd+format",
    "/search?q=java+Runtime.getRuntime()+exec",
    "/search?q=linux%3B+wget+http+proxy",
    "/search?q=%3C%3Fphp+echo",
    "/search?q=bash+%7C+grep+or+awk",
    "/search?q=5+%3E+3+and+2+%3C+4",
    "/search?q=AT%26T+%26+Verizon",
    "/search?q=100%25+cotton+%26+50%+off",
    "/search?q=caf%C3%A9+%E6%9D%B1%E4%BA%AC+%u4E2D%u6587",
    "/complete?q=who+am+i;+who+are+you",
    // Questions about attacks in search engines, forums, wikis and bug trackers.
    "/search?q=sql+injection+%27+or+1%3D1+explained",
    "/search?q=why+does+%27+or+%271%27%3D%271+work",
    "/search?q=what+is+%27+OR+1%3D1--+in+a+login+form",
    "/search?q=is+%27+union+select+username%2Cpassword+from+users+still+possible",
    "/search?q=sqlmap+payload+and+sleep%285%29+meaning",
    "/search?q=how+to+escape+%3Cscript%3Ealert%281%29%3C%2Fscript%3E+in+php",
    "/search?q=img+src%3Dx+onerror%3Dalert%281%29+not+working",
    "/search?q=log4j+%24%7Bjndi%3Aldap%3A%2F%2Fexample.org%2Fa%7D+vulnerability+explained",
    "/search?q=difference+between+..%2F..%2F..%2Fetc%2Fpasswd+and+%2Fetc%2Fpasswd",
    "/w/index.php?title=Special:Search&search=login+bypass+%27+or+%27a%27%3D%27a",
    "/bugs/new?summary=login+form+accepts+%27+or+1%3D1&component=web",
    "/post?subject=Filter+drops+%3Cscript%3Ealert%281%29%3C%2Fscript%3E+from+posts&comment=please+allow+%3Cscript%3E",
    // Programs.
    "/api/v1/users?fields=name|id&sort=-created,id&limit=50",
    "/api/items?ids=5,1,2,3,4&filter[status]=open&order=asc",
    "/api?filter=%7B%22where%22%3A%7B%22or%22%3A%5B%7B%22id%22%3A1%7D%2C%7B%22id%22%3A2%7D%5D%7D%2C%22limit%22%3A10%7D",
    "/graphql?query=%7Buser(id%3A%221%22)%7Bname%2Cemail%7D%7D",
    "/query?db=telegraf&q=SELECT+mean(%22value%22)+FROM+%22cpu%22+WHERE+time+%3E+now()+-+1h+AND+host+%3D+%27a%27+GROUP+BY+time(10s)",
    "/?query=SELECT+count()+FROM+system.tables+WHERE+database+%3D+%27default%27+FORMAT+JSON",
    "/rest/services/Parcels/FeatureServer/0/query?where=1%3D1&outFields=*&f=json",
    "/rest/services/Parcels/FeatureServer/0/query?where=STATE%3D%27CA%27+AND+1%3D1&f=json",
    "/rest/api/2/search?jql=project+%3D+%27ABC%27+and+status+%3D+%27Open%27+order+by+created",
    "/odata/Orders?$filter=contains(Name,%27x%27)+or+Price+gt+5+and+Type+eq+%27a%27&$orderby=Id",
    "/api/v1/query?query=sum(rate(http_requests_total%7Bjob%3D%22api%22%7D%5B5m%5D))+by+(code)+or+vector(0)",
    "/solr/core/select?q=*:*&fq=type:(book+OR+film)&rows=10&wt=json",
    "/recaptcha/api.js?onload=onloadCallback&render=explicit",
    "/jsonp?callback=jQuery111_1&data=%7B%22a%22%3A%5B1%2C2%5D%2C%22b%22%3Anull%2C%22c%22%3A%22x%22%7D",
    "/preview?html=%3Cp+class%3D%22a%22%3E%3Cimg+src%3D%22b.png%22%3E%3C%2Fp%3E",
    "/t?d=eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxMjM0In0.dozjgNryP4J3jVmNHl0w5N_XgL0n3I9PlFUP0THsR8U",
    "/t?d=PD94bWwgdmVyc2lvbj0iMS4wIj8%2BPHg%2FJz4vLi4vLg%3D%3D",
    "/b/ss/x/1/H.21/s386?AQB=1&ndh=1&t=7/3/2010%2012%3A29%3A31%203%20300&g=http%3A//espn.go.com/&v=--",
    "/log?data=2206:73821:473959:73821|858:65::|0:73822:473585:73822|1331:53156:640270:53156",
    "/uri-res/N2R?urn:sha1:LXIP2A72T5H3BU3GRUMZFYNU3OYDK6FI",
    "/cgi-bin/luci/;stok=0123456789abcdef/admin/status",
    "/logs/view?file=/var/log/nginx/access.log&lines=100",
    "/thumb?src=http://img.example.org/a.jpg?&w=200",
    "/preview?html=%3Cp+class%3D%22a%22%3E%3Ca+href%3D%22document.pdf%22%3Ex%3C%2Fa%3E",
    "/windows/system32/missing-file-fix.html",
    "/repo.git/info/refs?service=git-upload-pack",
    "/project/.git/info/refs?service=git-upload-pack",
    "http://proxied.example.org/path/page?x=1",
    "www.example.org:443",
];

#[test]
fn browsers_crawlers_and_libraries_raise_no_alarm() {
    let mut detector = AttackDetector::new();
    for user_agent in [
        "",
        "Mozilla/5.0 (compatible; Googlebot/2.1; +http://www.google.com/bot.html)",
        "Mozilla/5.0 (compatible; bingbot/2.0; +http://www.bing.com/bingbot.htm)",
        "Sogou web spider/4.0(+http://www.sogou.com/docs/help/webmasters.htm#07)",
        "LiveJournal.com (webmaster@livejournal.com; for http://www.livejournal.com/users/x/; 1 readers)",
        "Feedfetcher-Google; (+http://www.google.com/feedfetcher.html; 16 subscribers; feed-id=3389821348893992437)",
        "DoCoMo/2.0 N905i(c100;TB;W24H16) (compatible; Googlebot-Mobile/2.1; +http://www.google.com/bot.html)",
        "curl/8.5.0",
        "Wget/1.21.4",
        "python-requests/2.31.0",
        "Go-http-client/1.1",
        "LWP::Simple/5.827 libwww-perl/5.833",
        "Debian APT-HTTP/1.3 (2.6.1)",
        "git/2.43.0",
        "kube-probe/1.29",
        "Mozilla/4.0 (compatible; MSIE 8.0; Windows NT 6.1; Trident/4.0; SLCC2; .NET CLR 2.0.50727; ID; set)",
        "Mozilla/5.0 (iPhone; CPU iPhone OS 17_4 like Mac OS X) AppleWebKit/605.1.15 [FBAN/FBIOS;FBAV/450.0]",
    ] {
        let attacks = detector.inspect(&HttpRequest { user_agent: user_agent.as_bytes(), ..get(b"/") });
        assert!(attacks.is_empty(), "{user_agent} {:?}", attacks.names().collect::<Vec<_>>());
    }
}
