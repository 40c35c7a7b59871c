//! The command line of a build with the development tools.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::{Args, CommandFactory, Parser, ValueEnum};
use mpss_cli as server;
use mpss_cli::notation::{msisdn, seconds};
use mpss_cli::{EXIT_CODES, ServeArguments};
use mpss_domain::LogTime;

mod accept;
mod bench;
mod compose;

pub(crate) use accept::AcceptArguments;
pub(crate) use bench::{BenchArguments, BenchMeasurement, BenchTarget};
pub(crate) use compose::{ComposeArguments, ComposeStep};

/// Mobile payment service system: the server, its operator commands and the development tools.
#[derive(Debug, Parser)]
#[command(name = "mpss", version = mpss_server::build::version(), propagate_version = true)]
#[command(max_term_width = 100, after_help = EXIT_CODES, mut_subcommands(server::with_local_paths))]
pub(super) struct Arguments {
    /// The subcommand
    #[command(subcommand)]
    pub subcommand: Subcommand,
}

/// Returns the definition of the command line.
pub(super) fn command() -> clap::Command {
    server::with_groups(Arguments::command())
}

/// The development tools, and the subcommands that every build has.
#[derive(Debug, clap::Subcommand)]
pub(super) enum Subcommand {
    /// Run a demo cluster or, with --once, a scripted business day, and check the ledgers
    ///
    /// Starts the national platform and the provinces 11 Beijing, 44 Guangdong and 51 Sichuan, three replicas each,
    /// with simulators of service providers (SP), SMSC, ISMP (phone bills), bank, recharge platform and UPP (unified
    /// payment platform), on free loopback ports. Prints a link to open, adds a week of history, and continues until
    /// Ctrl-C. With --once it runs a scripted day, prints each step and exits. With --flow it runs business flows of
    /// the specification and writes an acceptance report.
    Demo(DemoArguments),
    /// Run the business flows against a deployed nation, and write an acceptance report
    ///
    /// The environment file names the nodes, the staff's credentials, and the test numbers and merchants; the run uses
    /// no others. It first states how much money it moves, and returns what it can after each flow, also after a
    /// failure or Ctrl-C. A step that it cannot perform is skipped with the reason, and its flow does not pass. Exits 1
    /// if a step or a clean-up fails, the run is interrupted, or nothing beyond a set-up is performed.
    Accept(AcceptArguments),
    /// Benchmark one province on this machine: purchases per second
    ///
    /// Starts a province, its visitors' home province and the national platform, each as three child processes with
    /// production settings. Measures a mix of requests at its peak, under overload and with a node down; then checks
    /// the ledgers and that every acknowledged purchase exists, and writes an HTML report. All processes share this
    /// machine's cores, so the figure for sizing is the busiest node's CPU time per purchase, not the rate.
    Bench(BenchArguments),
    /// Start a sandbox province with fault injection, and test an SP's conformance in it
    ///
    /// Three replicas in this process, an SP with a key and two products, and simulated subscribers. The SP's requests and
    /// webhooks go through a proxy that can drop, delay, refuse, repeat and forge them, and records the traffic. No
    /// data is kept.
    Sandbox(SandboxArguments),
    /// Simulate an external system (SP, SMSC, bank …), or set up the nation of Compose
    Simulate(SimulateArguments),
    /// Run a node with the unauthenticated benchmark endpoint on a loopback port; started by `mpss bench`
    #[command(hide = true)]
    BenchNode(ServeArguments),
    /// Run a node that creates the built-in users in production mode too; started by the system tests
    #[command(hide = true)]
    TestNode(ServeArguments),
    #[command(flatten)]
    Server(server::Subcommand),
}

/// Arguments of `mpss demo`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss demo                                       print a link to the demo's start page
  mpss demo --once                                run the scripted day, print it, check the ledgers
  mpss demo --flow 6.3.3                          run the roaming purchase, write flows.html
  mpss demo --flow all --junit flows.xml          run all 16 flows; exit 1 if one fails
  mpss demo --data-dir ./nation --ready-file r    keep state between runs; write all URLs to r")]
pub(crate) struct DemoArguments {
    /// Run the scripted day, print it, check the ledgers, and exit 0 or 1
    #[arg(long)]
    pub once: bool,

    /// Run a business flow with production settings, write a report, and exit 0 or 1: a number such as 6.3.3, all, or
    /// the path of a scenario file
    #[arg(long, value_name = "FLOW", conflicts_with_all = ["once", "ready_file", "secure"])]
    pub flow: Option<String>,

    /// Write the acceptance report of --flow to this HTML file
    #[arg(long, value_name = "FILE", default_value = "flows.html", requires = "flow")]
    pub report: PathBuf,

    /// Also write the results of --flow as JUnit XML
    #[arg(long, value_name = "FILE", requires = "flow")]
    pub junit: Option<PathBuf>,

    /// Start an empty cluster, and write {"national": [url, …], "provinces": {"44": [url, …], …}, "simulators": {…}} to
    /// this file once everything is ready
    #[arg(long, value_name = "PATH")]
    pub ready_file: Option<PathBuf>,

    /// Give the empty cluster of --ready-file production settings, which the demo otherwise has anyway. The file
    /// gets the CA, the listeners, accounts of every role and tokens. Cannot be used with --once or --data-dir
    #[arg(long, conflicts_with_all = ["once", "data_dir"])]
    pub secure: bool,

    /// Additional setting of every node, in TOML; may be repeated
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,

    /// Business time at the start (RFC 3339), past or future; PUT /simulator/clock at simulators.clock of the ready
    /// file sets it forward
    #[arg(long, value_name = "TIME", value_parser = mpss_harness::launcher::clocks::parse_time)]
    pub starts_at: Option<LogTime>,
    /// Keep state (and ports) in this directory; without it a temporary directory is used and removed
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,

    /// Log filter of the nodes, written to mpss.log in the data directory: error, warn, info, debug, or a filter such
    /// as info,mpss_cluster=debug
    #[arg(long, value_name = "FILTER", default_value = "warn")]
    pub log: String,

    /// Inject a deliberate fault, which the scripted day or the flows must detect and exit 1; with --ready-file alone
    /// it stays up (needs a build with the cargo feature `mutants`)
    #[arg(long = "break", value_name = "WHAT")]
    pub breakage: Option<Breakage>,
}

/// Arguments of `mpss sandbox`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss sandbox --webhook-url http://127.0.0.1:9000/mpss/webhooks      with your SP
  mpss sandbox                                                      with a simulated SP
Faults of the SP's requests (request-faults) and of webhooks (webhook-faults); rates are per million:
  curl -X PUT localhost:8090/sandbox/request-faults -H 'content-type: application/json' \\
       -d '{\"response_lost\": 100000, \"latency_ms\": 30, \"next\": [\"lost\", \"crash\"]}'
  rates: lost (503), response_lost (504), late (with late_ms), twice (webhooks only), refused (429),
  crash (504, and the leader is killed and restarted); dead: true
  next: faults of the next requests: none, lost, response_lost, late, twice, refused, crash
Reply of a subscriber to a purchase confirmation: yes, no or silent, after a delay in ms:
  curl -X PUT localhost:8090/sandbox/subscribers/18900000000 -H 'content-type: application/json' \\
       -d '{\"reply\": \"no\", \"after_ms\": 2000}'
Resend the webhooks of orders; valid variants: again, more_members, next_key; invalid variants: unsigned,
other_body, other_key, unknown_key, old, other_target, digest_not_covered, no_digest, replayed:
  curl -X POST localhost:8090/sandbox/webhooks -H 'content-type: application/json' \\
       -d '{\"orders\": [\"O…\"], \"as\": \"old\"}'
Change the webhook URL:
  curl -X PUT localhost:8090/sandbox/sp -H 'content-type: application/json' \\
       -d '{\"webhook_url\": \"http://…\"}'
Show the test data, and the recorded traffic:
  curl localhost:8090/sandbox
  curl localhost:8090/sandbox/traffic?after=0")]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct SandboxArguments {
    /// The test to run against a running sandbox
    #[command(subcommand)]
    pub test: Option<SandboxTest>,

    /// Listen address for the SP; port 0 takes a free one
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:0")]
    pub listen: SocketAddr,

    /// The SP's webhook URL; defaults to a simulated SP
    #[arg(long, value_name = "URL")]
    pub webhook_url: Option<String>,

    /// Business time at the start (RFC 3339), past or future; PUT /simulator/clock at simulators.clock of the ready
    /// file sets it forward
    #[arg(long, value_name = "TIME", value_parser = mpss_harness::launcher::clocks::parse_time)]
    pub starts_at: Option<LogTime>,
    /// Random seed of the fault rates
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub seed: u64,

    /// Write {"url", "sp_id", "key", "platform_keys", "product_id", "subscribers", …} to this file once
    /// everything is ready
    #[arg(long, value_name = "PATH")]
    pub ready_file: Option<PathBuf>,

    /// Log filter of the nodes, written to mpss.log in the temporary directory: error, warn, info, debug, or a filter
    #[arg(long, value_name = "FILTER", default_value = "warn")]
    pub log: String,
}

/// Subcommands of `mpss sandbox`.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum SandboxTest {
    /// Run the conformance suite against an SP
    ///
    /// Needs a running sandbox. Places and reverses orders, drops responses, forges signatures and kills a node; the
    /// result comes from the recorded traffic and the final orders. Requests that the SP must start itself are posted
    /// to --driver as {"task": "charge", "msisdn", "product_id", "quantity"}, {"task": "refund", "order_id", "amount"},
    /// {"task": "reversal", "order_id"} or {"task": "read_events"}; without it, they are printed as instructions. Exits
    /// 1 when a mandatory case did not pass.
    Conformance(ConformanceArguments),
}

/// Arguments of `mpss sandbox conformance`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  mpss sandbox conformance http://127.0.0.1:8090 --driver http://127.0.0.1:9000/driver
  mpss sandbox conformance http://127.0.0.1:8090 --report report.html --json-report report.json
  mpss sandbox conformance http://127.0.0.1:8090 --only forged-body,forged-old")]
pub(crate) struct ConformanceArguments {
    /// A running sandbox, http://host:port, to which the SP is connected
    #[arg(value_name = "URL")]
    pub sandbox: String,

    /// URL of the SP's test driver; tasks are posted as JSON, and any 2xx accepts one
    #[arg(long, value_name = "URL")]
    pub driver: Option<String>,

    /// Timeout of each step
    #[arg(long = "timeout", value_name = "DURATION", default_value = "1m", value_parser = seconds(1..=3_600))]
    pub timeout_s: u64,

    /// Run only these cases, by name
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub only: Vec<String>,

    /// Write the report as JSON
    #[arg(long = "json-report", value_name = "FILE")]
    pub json: Option<PathBuf>,

    /// Write the report as HTML
    #[arg(long = "report", value_name = "FILE")]
    pub html: Option<PathBuf>,
}

/// Faults that the demo can inject.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Breakage {
    /// Clearing between provinces books one side only
    Books,
}

/// Run a single simulator, for testers and integrators.
#[derive(Debug, Args)]
pub(crate) struct SimulateArguments {
    /// The system to simulate
    #[command(subcommand)]
    pub simulator: Simulator,
}

/// The simulators.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum Simulator {
    /// Service providers (SP), any number of them: POST /sps/{name}/webhooks
    #[command(after_help = "\
Set the behaviour of an SP while it runs:
  curl -X PUT localhost:9100/simulator/sps/lotto -H 'content-type: application/json' \\
       -d '{\"mode\": \"slow\", \"delay_ms\": 300, \"products\": {\"G…\": \"refuses\"}}'
  modes: accepts, refuses, silent, slow, duplicates, partial, garbage
Show what it received:
  curl localhost:9100/simulator/sps/lotto
  curl localhost:9100/simulator/sps/lotto/orders/O…")]
    Sp(ListenArguments),
    /// The SMSC (SMS centre): POST /messages
    #[command(after_help = "\
Set its behaviour while it runs:
  curl -X PUT localhost:9101/simulator/sms -H 'content-type: application/json' -d '{\"mode\": \"refuses\"}'
  modes: accepts, refuses, loses_responses, slow (with delay_ms), partial, crashes
Show what it received:
  curl localhost:9101/simulator/sms
  curl localhost:9101/simulator/sms/18912345678
With --node-url and --config, send an SMS command as a subscriber, here twice as if our response was lost:
  curl -X POST localhost:9101/simulator/sms/18912345678/inbound -H 'content-type: application/json' \
    -d '{\"text\":\"YE\",\"times\":2}'")]
    Sms(SmsArguments),
    /// The ISMP (integrated service management platform), which holds phone bills: POST /ismp/v1/calls
    #[command(after_help = "\
Set its behaviour while it runs; rates are per million:
  curl -X PUT localhost:9102/simulator/ismp -H 'content-type: application/json' \\
       -d '{\"response_lost\": 100000, \"latency_ms\": 30, \"next\": [\"lost\", \"crash\"]}'
  rates: lost, response_lost, late (with late_ms), twice, refused (with refusal), crash; dead: true
  next: faults of the next requests: none, lost, response_lost, late, twice, refused, crash
Set a subscriber's phone bill, in fen:
  curl -X PUT localhost:9102/simulator/ismp/lines/18912345678 -H 'content-type: application/json' \\
       -d '{\"in_service\": true, \"billing\": \"postpaid\", \"credit_fen\": 5000}'
Move a phone to a province:
  PUT /simulator/ismp/lines/18912345678/location {\"province\": \"44\"}
Fault profile of one subscriber, with the remaining entries of next:
  PUT, GET /simulator/ismp/lines/18912345678/faults
Put a number in a family plan, or list what companies have paid of its bills:
  PUT /simulator/ismp/lines/18912345678/family-plan {\"is_member\": true}
  GET /simulator/ismp/lines/18912345678/bill-credits
Show what it received:
  curl localhost:9102/simulator/ismp")]
    Ismp(IsmpArguments),
    /// A bank that speaks ISO 8583 over TCP
    #[command(after_help = "\
Set its behaviour while it runs; rates are per million:
  curl -X PUT localhost:9103/simulator/bank -H 'content-type: application/json' \\
       -d '{\"refused\": 50000, \"refusal\": \"51\", \"late\": 10000, \"late_ms\": 30000}'
  rates: lost, response_lost, late (with late_ms), twice, refused (with refusal), crash; dead: true
  next: faults of the next requests: none, lost, response_lost, late, twice, refused, crash
Set a card's balance, in fen:
  curl -X PUT localhost:9103/simulator/bank/cards/6200000000000000001 -H 'content-type: application/json' \\
       -d '{\"balance_fen\": 100000}'
Fault profile of one card, with the remaining entries of next:
  PUT, GET /simulator/bank/cards/6200000000000000001/faults
A corporate account has the balance and faults of a card with its number. List or revoke its mandates:
  GET /simulator/bank/accounts/440100012345/mandates
  POST /simulator/bank/accounts/440100012345/mandates/revocation
Replace a card, with its balance and holds:
  curl -X POST localhost:9103/simulator/bank/cards/6200000000000000001/replacement \\
       -H 'content-type: application/json' -d '{\"card_token\": \"6200000000000000002\"}'
Set its decision on card binding requests, with --node-url; notified at POST /bank/v1/webhooks:
  curl -X PUT localhost:9103/simulator/bank/binding-requests -H 'content-type: application/json' \\
       -d '{\"decision\": \"refuses\", \"reason\": \"not_the_holder\", \"after_ms\": 500}'
  decisions: binds (with mode: real_time, pre_freeze), refuses (with reason), silent; unavailable: true
  curl localhost:9103/simulator/bank/binding-requests/Q20260101120000000-44-00001
Close its business day; crash it:
  curl -X POST localhost:9103/simulator/bank/day-cut
  curl -X POST localhost:9103/simulator/bank/crash")]
    Bank(BankArguments),
    /// The recharge platform, which holds recharge cards: POST /recharge/v1/calls
    #[command(after_help = "\
Set its behaviour while it runs; rates are per million:
  curl -X PUT localhost:9104/simulator/recharge -H 'content-type: application/json' \\
       -d '{\"response_lost\": 100000, \"latency_ms\": 30, \"next\": [\"lost\", \"crash\"]}'
  rates: lost, response_lost, late (with late_ms), twice, refused (with refusal), crash; dead: true
  next: faults of the next requests: none, lost, response_lost, late, twice, refused, crash
  refusal: unknown_pin, used, expired, set_aside, not_active, not_set_aside, refused
Add a card by its PIN, in fen; there are no others:
  curl -X PUT localhost:9104/simulator/recharge/cards/730955118842907716 \\
       -H 'content-type: application/json' -d '{\"worth_fen\": 5000, \"state\": \"active\"}'
  states: active, not_active, expired, set_aside, used
Fault profile of one card, with the remaining entries of next:
  PUT, GET /simulator/recharge/cards/730955118842907716/faults
Show what it received, and the status of a card:
  curl localhost:9104/simulator/recharge
  curl localhost:9104/simulator/recharge/cards/730955118842907716")]
    Recharge(IsmpArguments),
    /// The identity service, which confirms names and ID documents: POST /identity/v1/checks
    #[command(after_help = "\
Add a citizen whom 1 to 7 sources know; every other ID number is unknown:
  curl -X PUT localhost:9107/simulator/identity/citizens/11010519491231002X \\
       -H 'content-type: application/json' -d '{\"name\": \"张三\", \"sources\": 3}'
  Another name differs. So does a phone number or a date other than the optional
  msisdns (a list) and valid_until.
Make it silent or slow, for all requests or for one phone number:
  curl -X PUT localhost:9107/simulator/identity -H 'content-type: application/json' \\
       -d '{\"latency_ms\": 30, \"next\": [\"lost\"]}'
  PUT, GET /simulator/identity/numbers/18912345678/faults
Show the number of requests:
  curl localhost:9107/simulator/identity")]
    Identity(IsmpArguments),
    /// The UPP (unified payment platform), whose orders are paid here: POST /upp/v1/webhooks
    #[command(after_help = "\
Make it send a signed request to a node; times repeats it under the same request id:
  curl -X POST localhost:9105/simulator/upp/orders/N1/payment -H 'content-type: application/json' \\
       -d '{\"times\": 2, \"body\": {\"msisdn\": \"18912345678\", \"account_kind\": \"virtual\",
            \"amount_fen\": 2000, \"title\": \"a flight\", \"payment_password\": \"739164\"}}'
  operations: payment, query, reversal (with reversal_number, reason), refund (with refund_number, amount_fen),
  confirmation; each with body.msisdn
Set the delivery result of paid orders: silent, confirmed, or refused and so reversed; late with after_ms:
  curl -X PUT localhost:9105/simulator/upp/delivery -H 'content-type: application/json' \\
       -d '{\"fulfilment\": \"confirmed\", \"after_ms\": 5000}'
for one order alone, give the same as \"delivery\" with its payment request
Set its fault profile for webhooks, for all orders or one; rates are per million:
  curl -X PUT localhost:9105/simulator/upp -H 'content-type: application/json' \\
       -d '{\"response_lost\": 100000, \"latency_ms\": 30, \"next\": [\"lost\", \"refused\", \"crash\"]}'
  rates: lost, response_lost, late (with late_ms), twice, refused, crash; dead: true
Show what it received, and an order:
  curl localhost:9105/simulator/upp
  curl localhost:9105/simulator/upp/orders/N1
  PUT, GET /simulator/upp/orders/N1/faults
Set a virtual account that it holds, in fen, and its behaviour for all accounts or one:
  curl -X PUT localhost:9105/simulator/upp/accounts/18912345678 \\
       -H 'content-type: application/json' -d '{\"balance_fen\": 10000}'
  PUT, GET /simulator/upp/accounts and /simulator/upp/accounts/18912345678/faults")]
    Upp(UppArguments),
    /// A caller behind a voice gateway: places one call and prints what the caller hears
    #[command(after_help = "\
Without KEYS it reads one entry per line from standard input; an empty line is silence.
Hear the balance in English:
  mpss simulate voice --node-url http://127.0.0.1:8441 --config node.toml --msisdn 18912345678 2 1 739164")]
    Voice(VoiceArguments),
    /// The ISAG (access gateway of SPs), which relays Parlay X: POST /isag/services/{interface}
    #[command(after_help = "\
Register an SP under its number in isag_sps; its webhook_url there is this simulator's /isag/notifications:
  curl -X PUT localhost:9106/simulator/isag/sps/35100123 -H 'content-type: application/json' \\
       -d '{\"nodes\": [\"http://127.0.0.1:8441\"], \"secret\": \"…\",
            \"notification_url\": \"http://127.0.0.1:9100/sps/lotto/isag\"}'
Make a call as that SP; a charge returns once the subscriber has confirmed it by SMS:
  curl -X POST localhost:9106/simulator/isag/sps/35100123/calls -H 'content-type: application/json' \\
       -d '{\"operation\": \"chargeAmount\", \"msisdn\": \"18912345678\", \"code\": \"G…\",
            \"amount\": \"2.00\", \"reference\": \"R1\"}'
  operations: chargeAmount, refundAmount (code is the charge's reference), reserveAmount,
  chargeReservation and releaseReservation (with reservation)
Set its behaviour while it runs; rates are per million:
  curl -X PUT localhost:9106/simulator/isag -H 'content-type: application/json' \\
       -d '{\"response_lost\": 100000, \"latency_ms\": 30, \"next\": [\"lost\", \"refused\"]}'
  rates: lost, response_lost, late (with late_ms), refused; dead: true")]
    Isag(IsmpArguments),
    /// Set up the nation of deploy/compose/compose.yaml, from within its containers
    Compose(ComposeArguments),
}

/// The certificates that a simulator trusts when it calls nodes.
#[derive(Debug, Args)]
pub(crate) struct TrustArguments {
    /// Certificates to trust for an https --node-url [default: the province's chain in tls.dir of --config]
    #[arg(long, value_name = "FILE", env = "MPSS_CA", hide_env_values = true)]
    pub ca: Option<PathBuf>,
}

/// A simulated voice call.
#[derive(Debug, Args)]
pub(crate) struct VoiceArguments {
    /// Node of the caller's home province; repeat it for fallback nodes
    #[arg(long = "node-url", value_name = "URL", required = true)]
    pub node: Vec<String>,

    /// The node's settings; requests are signed with the key of the first of its ivr_gateways
    #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG", default_value = "/etc/mpss/node.toml")]
    pub config: PathBuf,

    #[command(flatten)]
    pub trust: TrustArguments,

    /// The calling number
    #[arg(long, value_parser = msisdn)]
    pub msisdn: mpss_domain::Msisdn,

    /// The keys to press, one argument for each entry
    #[arg(value_name = "KEYS")]
    pub keys: Vec<String>,
}

/// Listen address of a simulated SMSC, and the nodes that receive inbound SMS.
#[derive(Debug, Args)]
pub(crate) struct SmsArguments {
    /// Listen address; port 0 takes a free one
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:0")]
    pub listen: SocketAddr,

    /// Also serve SMPP 3.4 at this address, with any password
    #[arg(long, value_name = "ADDR")]
    pub smpp_listen: Option<SocketAddr>,

    /// Also serve SMGP 3.0.3 at this address
    #[arg(long, value_name = "ADDR", requires = "smgp_secret")]
    pub smgp_listen: Option<SocketAddr>,

    /// The node's smgp.secret; use a test value, because other users can read a command line
    #[arg(long, value_name = "TEXT", requires = "smgp_listen")]
    pub smgp_secret: Option<String>,

    /// Node that receives inbound SMS; repeat it for fallback nodes
    #[arg(long = "node-url", value_name = "URL", requires = "config")]
    pub node: Vec<String>,

    /// The node's settings; requests are signed with its outbox.sms_inbound_key
    #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG")]
    pub config: Option<PathBuf>,

    #[command(flatten)]
    pub trust: TrustArguments,

    /// Write {"url": …} to this file once it is ready
    #[arg(long, value_name = "PATH")]
    pub ready_file: Option<PathBuf>,
}

/// Listen address of a simulated UPP, and the nodes it calls.
#[derive(Debug, Args)]
pub(crate) struct UppArguments {
    /// Listen address; port 0 takes a free one
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:0")]
    pub listen: SocketAddr,

    /// Node that receives its requests, of a province or the national platform; repeat it for fallback nodes
    #[arg(long = "node-url", value_name = "URL", required = true)]
    pub node: Vec<String>,

    /// The node's settings; requests are signed with its upp.inbound_key
    #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG", default_value = "/etc/mpss/node.toml")]
    pub config: PathBuf,

    #[command(flatten)]
    pub trust: TrustArguments,

    /// Random seed of lost, late and refused responses
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub seed: u64,

    /// Write {"url": …} to this file once it is ready
    #[arg(long, value_name = "PATH")]
    pub ready_file: Option<PathBuf>,
}

/// Listen addresses of a simulated bank.
#[derive(Debug, Args)]
pub(crate) struct BankArguments {
    /// Listen address of the control interface; port 0 takes a free one
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:0")]
    pub listen: SocketAddr,

    /// Listen address for ISO 8583; port 0 takes a free one
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:0")]
    pub bank_listen: SocketAddr,

    /// Simulate the additional bank of this name, with its own section of the settings
    #[arg(long, value_name = "NAME")]
    pub name: Option<String>,

    /// The node's settings; [rails] has the bank's wire format, the defaults when not given
    #[arg(short, long, value_name = "FILE", env = "MPSS_CONFIG")]
    pub config: Option<PathBuf>,

    #[command(flatten)]
    pub trust: TrustArguments,

    /// Node that receives its decisions on card binding requests; signed with rails.bank_inbound_key
    #[arg(long = "node-url", value_name = "URL", requires = "config")]
    pub node: Option<String>,

    /// Random seed of lost, late and refused responses
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub seed: u64,

    /// Write {"url": …, "bank": "host:port"} to this file once it is ready
    #[arg(long, value_name = "PATH")]
    pub ready_file: Option<PathBuf>,
}

/// Listen address of a simulated ISMP, ISAG, recharge platform or identity service.
#[derive(Debug, Args)]
pub(crate) struct IsmpArguments {
    /// Listen address; port 0 takes a free one
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:0")]
    pub listen: SocketAddr,

    /// Random seed of lost, late and refused responses
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub seed: u64,

    /// Write {"url": …} to this file once it is ready
    #[arg(long, value_name = "PATH")]
    pub ready_file: Option<PathBuf>,
}

/// Listen address of a simulator.
#[derive(Debug, Args)]
pub(crate) struct ListenArguments {
    /// Listen address; port 0 takes a free one
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:0")]
    pub listen: SocketAddr,

    /// Write {"url": …} to this file once it is ready
    #[arg(long, value_name = "PATH")]
    pub ready_file: Option<PathBuf>,
}

#[cfg(test)]
mod documents;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod tree;
