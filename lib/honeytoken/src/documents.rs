//! Documents of one page, whose first line is their heading. Text and URL must need no escapes.

use std::io::{Cursor, Write as _};
use zip::{ZipWriter, result::ZipResult, write::SimpleFileOptions};

/// Writes a Word document (ECMA-376) with an image that is loaded from `url`.
pub(crate) fn docx(text: &str, url: &str) -> ZipResult<Vec<u8>> {
    let paragraph = |(number, line)| {
        let style = if number == 0 { r#"<w:rPr><w:b/><w:sz w:val="32"/></w:rPr>"# } else { "" };
        format!("<w:p><w:r>{style}<w:t>{line}</w:t></w:r></w:p>")
    };
    let paragraphs: String = text.lines().enumerate().map(paragraph).collect();
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, template) in [
        ("[Content_Types].xml", include_str!("templates/docx/content_types.xml")),
        ("_rels/.rels", include_str!("templates/docx/package.rels")),
        ("word/document.xml", include_str!("templates/docx/document.xml")),
        ("word/_rels/document.xml.rels", include_str!("templates/docx/document.rels")),
    ] {
        archive.start_file(name, SimpleFileOptions::DEFAULT)?;
        archive.write_all(template.replace("{paragraphs}", &paragraphs).replace("{url}", url).as_bytes())?;
    }
    Ok(archive.finish()?.into_inner())
}

/// Writes a PDF (ISO 32000-1) in which the whole text is a link to `url`.
pub(crate) fn pdf(text: &str, url: &str) -> Vec<u8> {
    let line = |(number, line): (usize, &str)| {
        // A long link gets smaller letters, of which each is about 0.6 of its size wide, to fit into 480 points.
        let size = if number == 0 { 16 } else { (800 / line.len().max(1)).min(11) };
        format!("/F1 {size} Tf ({line}) '\n")
    };
    let page = format!("BT 18 TL 56 790 Td\n{}ET", text.lines().enumerate().map(line).collect::<String>());
    let objects = [
        "<</Type/Catalog/Pages 2 0 R>>",
        "<</Type/Pages/Kids[3 0 R]/Count 1/MediaBox[0 0 595 842]>>",
        "<</Type/Page/Parent 2 0 R/Resources<</Font<</F1 4 0 R>>>>/Contents 5 0 R/Annots[6 0 R]>>",
        "<</Type/Font/Subtype/Type1/BaseFont/Helvetica/Encoding/WinAnsiEncoding>>",
        &format!("<</Length {}>>\nstream\n{page}\nendstream", page.len()),
        &format!("<</Type/Annot/Subtype/Link/Rect[56 600 540 790]/Border[0 0 0]/A<</S/URI/URI({url})>>>>"),
    ];
    let size = objects.len() + 1;
    let (mut body, mut index) = ("%PDF-1.4\n".to_owned(), format!("xref\n0 {size}\n0000000000 65535 f \n"));
    for (number, object) in (1..).zip(objects) {
        index += &format!("{:010} 00000 n \n", body.len());
        body += &format!("{number} 0 obj\n{object}\nendobj\n");
    }
    format!("{body}{index}trailer\n<</Size {size}/Root 1 0 R>>\nstartxref\n{}\n%%EOF\n", body.len()).into()
}
