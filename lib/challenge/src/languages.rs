//! The sentences of the page.

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Language {
    pub(crate) code: &'static str,
    pub(crate) title: &'static str,
    pub(crate) reason: &'static str,
    pub(crate) retry: &'static str,
    pub(crate) help: &'static str,
}

pub(crate) static LANGUAGES: [Language; 10] = [
    Language {
        code: "en",
        title: "One moment, please",
        reason: "This website protects itself against robots. It will open in a moment.",
        retry: "If it does not, allow its cookies and try again.",
        help: "Help:",
    },
    Language {
        code: "de",
        title: "Einen Moment, bitte",
        reason: "Diese Website schützt sich vor Bots. Sie öffnet sich gleich.",
        retry: "Falls nicht, erlauben Sie Cookies und versuchen Sie es erneut.",
        help: "Hilfe:",
    },
    Language {
        code: "es",
        title: "Un momento, por favor",
        reason: "Este sitio se protege contra los robots. Se abrirá en un momento.",
        retry: "Si no se abre, permita las cookies y vuelva a intentarlo.",
        help: "Ayuda:",
    },
    Language {
        code: "fr",
        title: "Un instant, s’il vous plaît",
        reason: "Ce site se protège contre les robots. Il va s’ouvrir dans un instant.",
        retry: "Sinon, autorisez les cookies et réessayez.",
        help: "Aide :",
    },
    Language {
        code: "it",
        title: "Un momento, per favore",
        reason: "Questo sito si protegge dai robot. Si aprirà tra un attimo.",
        retry: "Se non si apre, consenti i cookie e riprova.",
        help: "Assistenza:",
    },
    Language {
        code: "ja",
        title: "少々お待ちください",
        reason: "このサイトはボット対策を行っています。まもなく開きます。",
        retry: "開かない場合は、Cookieを許可して再試行してください。",
        help: "連絡先:",
    },
    Language {
        code: "nl",
        title: "Een ogenblik geduld",
        reason: "Deze website beschermt zich tegen robots en wordt zo geopend.",
        retry: "Lukt dat niet, sta dan cookies toe en probeer het opnieuw.",
        help: "Hulp:",
    },
    Language {
        code: "pt",
        title: "Um momento, por favor",
        reason: "Este site está protegido contra robôs. Ele abrirá em instantes.",
        retry: "Se não abrir, permita os cookies e tente novamente.",
        help: "Ajuda:",
    },
    Language {
        code: "ru",
        title: "Подождите",
        reason: "Сайт защищается от ботов. Он сейчас откроется.",
        retry: "Если нет, разрешите cookie и повторите попытку.",
        help: "Помощь:",
    },
    Language {
        code: "zh",
        title: "请稍候",
        reason: "本网站正在防范机器人访问，即将打开。",
        retry: "如果没有打开，请允许 Cookie 后重试。",
        help: "帮助：",
    },
];

impl Language {
    /// Returns the first known language of an `Accept-Language`, or English. Browsers list them by preference.
    pub(crate) fn preferred(header: &str) -> &'static Self {
        let [english, ..] = &LANGUAGES;
        let mut codes = header.split(',').filter_map(|entry| entry.trim().split(['-', ';']).next());
        codes
            .find_map(|code| LANGUAGES.iter().find(|known| known.code.eq_ignore_ascii_case(code)))
            .unwrap_or(english)
    }
}
