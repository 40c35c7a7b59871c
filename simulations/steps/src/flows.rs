//! The business flows of the specification (source §6). Each is a scenario file of the simulator.

use crate::result::Title;
use crate::script::{Mistakes, Script};

/// A business flow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Flow {
    /// Its section in the specification, such as `6.3.3`.
    pub number: &'static str,
    /// Its English title.
    pub title_en: &'static str,
    /// Its Chinese title.
    pub title_zh: &'static str,
    /// The text of its scenario file.
    pub file: &'static str,
}

macro_rules! flows {
    ($($number:literal $en:literal $zh:literal;)*) => {
        /// All flows, in the order of the specification.
        pub const FLOWS: &[Flow] = &[$(Flow {
            number: $number,
            title_en: $en,
            title_zh: $zh,
            file: include_str!(concat!("../../../simulations/scenarios/flows/", $number, ".toml")),
        }),*];
    };
}

flows! {
    "6.1.1" "Opening a virtual or communication account" "虚拟账户和通信账户开户";
    "6.1.2" "Opening a bank account" "银行账户开户";
    "6.1.3" "Freezing an account" "账户冻结";
    "6.2" "Product management" "商品管理";
    "6.3.1" "Local purchase through the ISAG" "本地业务交易（经 ISAG）";
    "6.3.2" "Local purchase without the ISAG" "本地业务交易（不经 ISAG）";
    "6.3.3" "Roaming purchase" "漫游业务交易";
    "6.3.4" "National purchase through the UPP" "全国业务交易（经统一支付平台）";
    "6.3.5" "National purchase through the ISAG" "全国业务交易（经 ISAG）";
    "6.4.1" "Award to a communication account" "派奖至通信账户";
    "6.4.2" "Award to a bank account" "派奖至银行账户";
    "6.4.3" "Award to a virtual account" "派奖至虚拟账户";
    "6.5.1" "Reversal of a local purchase" "本地业务冲正";
    "6.5.2" "Reversal of a roaming purchase" "漫游业务冲正";
    "6.5.3" "Reversal of a national purchase through the ISAG" "全国业务冲正（经 ISAG）";
    "6.5.4" "Reversal of a national purchase through the UPP" "全国业务冲正（经统一支付平台）";
}

/// Returns the flow with this number.
#[must_use]
pub fn flow(number: &str) -> Option<&'static Flow> {
    FLOWS.iter().find(|flow| flow.number == number)
}

impl Flow {
    /// Returns both titles.
    #[must_use]
    pub fn title(&self) -> Title {
        Title { en: self.title_en.to_owned(), zh: self.title_zh.to_owned() }
    }

    /// Parses the steps of the flow.
    ///
    /// # Errors
    /// Returns the mistakes in its file.
    pub fn script(&self) -> Result<Script, Mistakes> {
        let mut script = Script::from_scenario(self.file)?;
        script.title = self.title();
        Ok(script)
    }
}
