//! The options of `login`.

use clap::Args;
use std::path::PathBuf;

/// Where NetGuard runs, as kubectl takes it.
#[derive(Debug, Clone, Args)]
pub struct LoginArgs {
    /// Context of the kubeconfig [default: the current one]
    #[arg(long, value_name = "NAME")]
    pub context: Option<String>,
    /// Namespace of the coordinators [default: the one in which NetGuard is found]
    #[arg(short, long, value_name = "NAME")]
    pub namespace: Option<String>,
    /// Kubeconfig to use [default: the files in KUBECONFIG, else ~/.kube/config]
    #[arg(long, value_name = "FILE")]
    pub kubeconfig: Option<PathBuf>,
}
