//! Adds the subcommands of the development tools to those of [`mpss_cli`].

pub(crate) use mpss_cli::secret_files::pepper;
pub(crate) use mpss_cli::{
    Align, Failure, Paint, Printer, Table, client_runtime, error_chain, pad, ready_file, stop_signal, verify_close,
    wrap,
};

mod arguments;
mod dispatch;
mod node_connection;
mod serve;
mod simulate;
mod test_clock;

pub(crate) use arguments::{
    AcceptArguments, BenchArguments, BenchMeasurement, BenchTarget, Breakage, ComposeArguments, ComposeStep,
    ConformanceArguments, DemoArguments, SandboxArguments,
};
pub use dispatch::run;
