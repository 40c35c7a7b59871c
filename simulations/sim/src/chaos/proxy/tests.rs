#![allow(clippy::unwrap_used, reason = "tests")]

use std::time::Duration;

use mpss_harness::processes::{poll, ports};
use tokio::net::TcpListener;
use tokio::sync::mpsc::UnboundedReceiver;

use super::*;

const TIMEOUT: Duration = Duration::from_secs(20);

/// Starts an echo server, which also reports the received bytes on a channel.
async fn echo() -> (SocketAddr, UnboundedReceiver<Vec<u8>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let (sender, received) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let sender = sender.clone();
            tokio::spawn(async move {
                let mut bytes = vec![0; CHUNK_BYTES];
                while let Ok(length) = stream.read(&mut bytes).await {
                    if length == 0 || stream.write_all(&bytes[..length]).await.is_err() {
                        return;
                    }
                    let _ = sender.send(bytes[..length].to_vec());
                }
            });
        }
    });
    (address, received)
}

/// Starts a proxy in front of `callee`, and returns its address and link.
async fn start_proxy(callee: SocketAddr) -> (SocketAddr, Arc<Link>) {
    let link = Link::new("a → b", &SeededRng::new(1));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let carried = link.clone();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(carried.clone().carry(stream, callee));
        }
    });
    (address, link)
}

async fn round_trip(stream: &mut TcpStream, bytes: &[u8]) -> io::Result<Vec<u8>> {
    stream.write_all(bytes).await?;
    let mut response = vec![0; bytes.len()];
    stream.read_exact(&mut response).await?;
    Ok(response)
}

async fn wait_for_totals(link: &Link, what: &str, enough: impl Fn(LinkTotals) -> bool) {
    poll::until(what, TIMEOUT, async || {
        let passed = link.totals();
        if enough(passed) { Ok(()) } else { Err(format!("{passed:?}")) }
    })
    .await;
}

#[tokio::test]
async fn clear_link_forwards_all_data_and_end_of_stream() {
    let (callee, _received) = echo().await;
    let (address, link) = start_proxy(callee).await;
    let mut stream = TcpStream::connect(address).await.unwrap();
    let bytes: Vec<u8> = (0..200_000_u32).map(|number| number.to_le_bytes()[0]).collect();
    let (mut reader, mut writer) = stream.split();
    let all = async {
        let mut all = Vec::new();
        reader.read_to_end(&mut all).await.map(|_| all)
    };
    let send = async {
        writer.write_all(&bytes).await.unwrap();
        writer.shutdown().await.unwrap();
    };
    let ((), all) = tokio::join!(send, all);
    assert_eq!(all.unwrap(), bytes);
    assert_eq!(link.totals(), LinkTotals { connections: 1, ..LinkTotals::default() });
}

#[tokio::test]
async fn cut_resets_open_connections_and_refuses_new_ones() {
    let (callee, _received) = echo().await;
    let (address, link) = start_proxy(callee).await;
    let mut open = TcpStream::connect(address).await.unwrap();
    assert_eq!(round_trip(&mut open, b"before").await.unwrap(), b"before");

    link.set(LinkCondition::Cut);
    let broken = open.read(&mut [0]).await.map_err(|error| error.kind());
    assert_eq!(broken, Err(io::ErrorKind::ConnectionReset));
    // The kernel may accept the connection before the proxy resets it; then its first use fails.
    let refused = async { round_trip(&mut TcpStream::connect(address).await?, b"cut").await };
    assert!(refused.await.is_err());
    assert_eq!(link.totals(), LinkTotals { connections: 1, broken: 1, refused: 1, ..LinkTotals::default() });

    link.set(LinkCondition::Clear);
    let mut again = TcpStream::connect(address).await.unwrap();
    assert_eq!(round_trip(&mut again, b"after").await.unwrap(), b"after");
}

#[tokio::test]
async fn held_responses_arrive_after_healing() {
    let (callee, mut received) = echo().await;
    let (address, link) = start_proxy(callee).await;
    let mut stream = TcpStream::connect(address).await.unwrap();
    link.set(LinkCondition::Hold(Direction::Backward));
    stream.write_all(b"question").await.unwrap();
    assert_eq!(received.recv().await.unwrap(), b"question", "requests pass");
    wait_for_totals(&link, "the response is held", |passed| passed.held == 1).await;
    assert_eq!(stream.try_read(&mut [0]).map_err(|error| error.kind()), Err(io::ErrorKind::WouldBlock));
    link.set(LinkCondition::Clear);
    let mut response = [0; 8];
    stream.read_exact(&mut response).await.unwrap();
    assert_eq!(&response, b"question");
}

#[tokio::test]
async fn link_holding_both_directions_blocks_requests() {
    let (callee, mut received) = echo().await;
    let (address, link) = start_proxy(callee).await;
    let mut stream = TcpStream::connect(address).await.unwrap();
    link.set(LinkCondition::Hold(Direction::Both));
    stream.write_all(b"question").await.unwrap();
    wait_for_totals(&link, "the request is held", |passed| passed.held == 1).await;
    assert!(received.try_recv().is_err());
    // A held connection can still be cut.
    link.set(LinkCondition::Cut);
    assert_eq!(stream.read(&mut [0]).await.map_err(|error| error.kind()), Err(io::ErrorKind::ConnectionReset));
    assert!(received.try_recv().is_err(), "held data is lost in a cut");
}

#[tokio::test]
async fn slow_link_delays_data_and_preserves_order() {
    const DELAY: Duration = Duration::from_millis(30);
    let (callee, _received) = echo().await;
    let (address, link) = start_proxy(callee).await;
    let mut stream = TcpStream::connect(address).await.unwrap();
    let slowness = Slowness { delay: DELAY, jitter: Duration::from_millis(20), bytes_per_second: None };
    link.set(LinkCondition::Slow(slowness));
    let started = std::time::Instant::now();
    assert_eq!(round_trip(&mut stream, b"once").await.unwrap(), b"once");
    // Only the lower limit is checked; the upper one depends on the machine.
    assert!(started.elapsed() >= DELAY * 2, "{:?}", started.elapsed());
    assert!(link.totals().delayed >= 2);
    let bytes: Vec<u8> = (0..=255).cycle().take(100_000).collect();
    let (mut reader, mut writer) = stream.split();
    let mut response = vec![0; bytes.len()];
    let send = async {
        for part in bytes.chunks(997) {
            writer.write_all(part).await.unwrap();
            tokio::task::yield_now().await;
        }
    };
    let ((), read) = tokio::join!(send, reader.read_exact(&mut response));
    read.unwrap();
    assert_eq!(response, bytes);
}

#[tokio::test]
async fn throttled_link_limits_bandwidth() {
    let (callee, _received) = echo().await;
    let (address, link) = start_proxy(callee).await;
    let mut stream = TcpStream::connect(address).await.unwrap();
    let slowness = Slowness { delay: Duration::ZERO, jitter: Duration::ZERO, bytes_per_second: Some(40_000) };
    link.set(LinkCondition::Slow(slowness));
    let started = std::time::Instant::now();
    assert_eq!(round_trip(&mut stream, &[7; 4_000]).await.unwrap(), [7; 4_000]);
    // The delay after the last write is not observed, and both directions run concurrently.
    assert!(started.elapsed() >= Duration::from_millis(80), "{:?}", started.elapsed());
    assert!(link.totals().throttled >= 8, "{:?}", link.totals());
}

#[tokio::test]
async fn reset_breaks_only_open_connections() {
    let (callee, _received) = echo().await;
    let (address, link) = start_proxy(callee).await;
    let mut open = TcpStream::connect(address).await.unwrap();
    assert_eq!(round_trip(&mut open, b"before").await.unwrap(), b"before");
    link.reset();
    assert_eq!(open.read(&mut [0]).await.map_err(|error| error.kind()), Err(io::ErrorKind::ConnectionReset));
    let mut again = TcpStream::connect(address).await.unwrap();
    assert_eq!(round_trip(&mut again, b"after").await.unwrap(), b"after");
    assert_eq!(link.totals(), LinkTotals { connections: 2, broken: 1, ..LinkTotals::default() });
}

#[tokio::test]
async fn unreachable_callee_resets_caller() {
    let (address, _link) = start_proxy(ports::free()).await;
    let request = async { round_trip(&mut TcpStream::connect(address).await?, b"anyone?").await };
    assert!(request.await.is_err());
}
