//! `detections`: lists findings about accounts, named hosts and networks.

use crate::{
    Failure,
    cluster::{Cluster, Retry},
    moment::ago,
    output::{Output, View, table},
};
use netguard_proto::{json::Detections, v1::ListDetectionsRequest};

impl View for Detections {
    fn text(&self, now: u64) -> String {
        let rows = self.detections.iter().map(|detection| {
            [
                ago(detection.detected_at_us, now),
                detection.subject.clone(),
                detection.kinds.join(" "),
                detection.score.to_string(),
                detection.seen_from.join(" "),
                detection.sensors.join(" "),
                detection.reason.clone(),
            ]
        });
        table(["DETECTED", "SUBJECT", "KINDS", "SCORE", "SEEN FROM", "SENSORS", "REASON"], rows)
    }
}

pub(super) async fn list(
    subject: Option<String>,
    last: u32,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    // One further detection shows whether the list is cut.
    let request = ListDetectionsRequest { subject: subject.unwrap_or_default(), limit: last + 1 };
    let mut listed =
        cluster.call(Retry::Safe, async |mut client| client.list_detections(request.clone()).await).await?;
    let more = listed.detections.len() > last as usize;
    listed.detections.truncate(last as usize);
    output.show_list(&Detections::from(listed), more, "--last 1000 shows all")
}
