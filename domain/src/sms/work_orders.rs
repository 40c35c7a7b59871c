//! SMS about a work order.

use serde::{Deserialize, Serialize};

use crate::base::ids::WorkOrderId;
use crate::base::time::LogTime;
use crate::sms::formats::{time_en, time_zh, title_en, title_zh};

/// Maximum length of a staff user's text in an SMS, in characters. The portal shows all of it.
const EXCERPT_CHARS_MAX: usize = 200;

/// Returns the part of a staff user's text that an SMS carries, on one line.
pub(crate) fn excerpt(text: &str) -> String {
    let mut letters = text.chars().map(|letter| if letter == '\n' { ' ' } else { letter });
    let start: String = letters.by_ref().take(EXCERPT_CHARS_MAX).collect();
    if letters.next().is_some() { start + "..." } else { start }
}

/// The content of an SMS about a work order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum WorkOrderSms {
    /// A work order was opened.
    Opened {
        /// The work order.
        id: WorkOrderId,
        /// Deadline of the first reply.
        reply_due: LogTime,
        /// Deadline of the resolution.
        resolution_due: LogTime,
    },
    /// The subscriber's SMS was added to a work order.
    Received {
        /// The work order.
        id: WorkOrderId,
    },
    /// Staff have replied.
    Replied {
        /// The work order.
        id: WorkOrderId,
        /// The start of the reply.
        text: String,
        /// Whether staff wait for an answer.
        needs_answer: bool,
    },
    /// Staff have solved the work order.
    Solved {
        /// The work order.
        id: WorkOrderId,
        /// The start of the resolution.
        text: String,
        /// The time until which the subscriber can object.
        closes_at: LogTime,
    },
    /// The subscriber's objection has reopened the work order.
    Reopened {
        /// The work order.
        id: WorkOrderId,
        /// The new deadline of the first reply.
        reply_due: LogTime,
        /// The new deadline of the resolution.
        resolution_due: LogTime,
    },
    /// No agent was free, so staff will call back.
    CallBack {
        /// The work order.
        id: WorkOrderId,
        /// The promised time.
        due: LogTime,
    },
}

impl WorkOrderSms {
    pub(super) fn chinese(&self) -> String {
        let promise = |reply: &LogTime, resolution: &LogTime| {
            format!("我们将在{}前答复，{}前处理完毕。", time_zh(*reply), time_zh(*resolution))
        };
        match self {
            Self::Opened { id, reply_due, resolution_due } => {
                format!("您反映的问题已受理，工单号{id}。{}", promise(reply_due, resolution_due))
            }
            Self::Received { id } => format!("您的留言已补充到工单{id}。"),
            Self::Replied { id, text, needs_answer } => {
                let next = if *needs_answer { "请回复：TS 内容。" } else { "" };
                format!("工单{id}的客服答复：{}。{next}", title_zh(text))
            }
            Self::Solved { id, text, closes_at } => {
                format!(
                    "工单{id}已处理完毕：{}。如有异议，请在{}前回复：TS 内容。",
                    title_zh(text),
                    time_zh(*closes_at)
                )
            }
            Self::Reopened { id, reply_due, resolution_due } => {
                format!("已收到您的异议，工单{id}将重新处理。{}", promise(reply_due, resolution_due))
            }
            Self::CallBack { id, due } => format!("人工坐席繁忙，客服将在{}前给您回电。工单号{id}。", time_zh(*due)),
        }
    }

    pub(super) fn english(&self) -> String {
        let promise = |reply: &LogTime, resolution: &LogTime| {
            format!("We will reply by {} and resolve it by {}.", time_en(*reply), time_en(*resolution))
        };
        match self {
            Self::Opened { id, reply_due, resolution_due } => {
                format!("We have opened work order {id} for you. {}", promise(reply_due, resolution_due))
            }
            Self::Received { id } => format!("Your message was added to work order {id}."),
            Self::Replied { id, text, needs_answer } => {
                let next = if *needs_answer { " To answer, send: COMPLAIN text." } else { "" };
                format!("Reply to work order {id}: {}.{next}", title_en(text))
            }
            Self::Solved { id, text, closes_at } => format!(
                "Work order {id} is solved: {}. To object, send COMPLAIN and your text by {}.",
                title_en(text),
                time_en(*closes_at)
            ),
            Self::Reopened { id, reply_due, resolution_due } => {
                format!("Your objection has reopened work order {id}. {}", promise(reply_due, resolution_due))
            }
            Self::CallBack { id, due } => {
                format!("All agents are busy. We will call you back by {}. Work order {id}.", time_en(*due))
            }
        }
    }
}
