//! The tasks that have a form in the console.

use mpss_pages::task::Task;
use mpss_pages::task::input::text;

pub(crate) fn tasks() -> Vec<Task> {
    let reason = || [text("reason", "事由", "Reason").chars_max(200)];
    vec![
        Task::new("open_province", "恢复后开放业务", "Open the province")
            .warning(
                "请先补做丢失期间的封禁和吊销，并确认原集群已停止至少十分钟。",
                "First repeat the blocks and revocations of the lost period. The old group must have stopped at least ten minutes ago.",
            )
            .inputs(reason()),
        Task::new("release_quarantine", "解除隔离", "Release the quarantine")
            .warning(
                "请先在全部节点上安装已修复故障的版本，否则节点会再次停止。",
                "First install a release that fixes the fault on all nodes. Otherwise they stop again.",
            )
            .inputs(reason()),
    ]
}
