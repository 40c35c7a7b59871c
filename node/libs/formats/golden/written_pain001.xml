<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:pain.001.001.09">
  <CstmrCdtTrfInitn>
    <GrpHdr>
      <MsgId>I20261123020000000-44-00000</MsgId>
      <CreDtTm>2026-11-23T10:00:00+08:00</CreDtTm>
      <NbOfTxs>2</NbOfTxs>
      <CtrlSum>132.48</CtrlSum>
      <InitgPty><Nm>备付金</Nm></InitgPty>
    </GrpHdr>
    <PmtInf>
      <PmtInfId>I20261123020000000-44-00000</PmtInfId>
      <PmtMtd>TRF</PmtMtd>
      <BtchBookg>false</BtchBookg>
      <NbOfTxs>2</NbOfTxs>
      <CtrlSum>132.48</CtrlSum>
      <ReqdExctnDt><Dt>2026-11-23</Dt></ReqdExctnDt>
      <Dbtr><Nm>备付金</Nm></Dbtr>
      <DbtrAcct><Id><Othr><Id>4400000001</Id></Othr></Id></DbtrAcct>
      <DbtrAgt><FinInstnId><Nm>工商银行</Nm></FinInstnId></DbtrAgt>
      <CdtTrfTxInf>
        <PmtId><EndToEndId>4426112300000001</EndToEndId></PmtId>
        <Amt>
          <InstdAmt Ccy="CNY">132.43</InstdAmt>
        </Amt>
        <CdtrAgt><FinInstnId><Nm>中国银行</Nm></FinInstnId></CdtrAgt>
        <Cdtr><Nm>彩票 &lt;A&amp;B&gt;</Nm></Cdtr>
        <CdtrAcct><Id><Othr><Id>0062220001</Id></Othr></Id></CdtrAcct>
        <RmtInf><Ustrd>4426112300000001 =结算</Ustrd></RmtInf>
      </CdtTrfTxInf>
      <CdtTrfTxInf>
        <PmtId><EndToEndId>4426112300000002</EndToEndId></PmtId>
        <Amt>
          <InstdAmt Ccy="CNY">0.05</InstdAmt>
        </Amt>
        <CdtrAgt><FinInstnId><Nm>中国银行</Nm></FinInstnId></CdtrAgt>
        <Cdtr><Nm>彩票 &lt;A&amp;B&gt;</Nm></Cdtr>
        <CdtrAcct><Id><Othr><Id>0062220001</Id></Othr></Id></CdtrAcct>
        <RmtInf><Ustrd>4426112300000002</Ustrd></RmtInf>
      </CdtTrfTxInf>
    </PmtInf>
  </CstmrCdtTrfInitn>
</Document>
