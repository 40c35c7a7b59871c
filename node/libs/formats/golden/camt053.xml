<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.08">
<BkToCstmrStmt><GrpHdr><MsgId>S261123</MsgId><CreDtTm>2026-11-24T01:00:00+08:00</CreDtTm></GrpHdr>
<Stmt><Id>S261123</Id><Acct><Id><Othr><Id>4400000001</Id></Othr></Id></Acct>
<Bal><Tp><CdOrPrtry><Cd>PRCD</Cd></CdOrPrtry></Tp><Amt Ccy="CNY">1000</Amt><CdtDbtInd>CRDT</CdtDbtInd><Dt><Dt>2026-11-22</Dt></Dt></Bal>
<Bal><Tp><CdOrPrtry><Cd>CLBD</Cd></CdOrPrtry></Tp><Amt Ccy="CNY">1040.50</Amt><CdtDbtInd>CRDT</CdtDbtInd><Dt><Dt>2026-11-23</Dt></Dt></Bal>
<Ntry><Amt Ccy="CNY">142.43</Amt><CdtDbtInd>DBIT</CdtDbtInd><Sts><Cd>BOOK</Cd></Sts><BookgDt><DtTm>2026-11-23T10:00:00</DtTm></BookgDt>
  <AcctSvcrRef>B1</AcctSvcrRef><BkTxCd/><NtryDtls>
  <TxDtls><Refs><EndToEndId>4426112300000001</EndToEndId></Refs><Amt Ccy="CNY">132.43</Amt></TxDtls>
  <TxDtls><Amt Ccy="CNY">10.00</Amt><RmtInf><Ustrd>结算 4426112300000002</Ustrd></RmtInf></TxDtls>
</NtryDtls></Ntry>
<Ntry><Amt Ccy="CNY">132.43</Amt><CdtDbtInd>CRDT</CdtDbtInd><Sts><Cd>BOOK</Cd></Sts><AcctSvcrRef>B3</AcctSvcrRef><BkTxCd/><NtryDtls>
  <TxDtls><Refs><EndToEndId>4426112300000001</EndToEndId></Refs><RtrInf><Rsn><Cd>AC01</Cd></Rsn></RtrInf></TxDtls>
</NtryDtls></Ntry>
<Ntry><Amt Ccy="CNY">50.5</Amt><CdtDbtInd>CRDT</CdtDbtInd><Sts><Cd>BOOK</Cd></Sts><BkTxCd/><NtryDtls>
  <TxDtls><RltdPties><Dbtr><Pty><Nm>A &amp; &#66;</Nm></Pty></Dbtr></RltdPties><RmtInf><Ustrd>清算款</Ustrd></RmtInf></TxDtls>
</NtryDtls></Ntry>
<Ntry><Amt Ccy="CNY">7.00</Amt><CdtDbtInd>CRDT</CdtDbtInd><Sts><Cd>PDNG</Cd></Sts><AcctSvcrRef>B5</AcctSvcrRef><BkTxCd/></Ntry>
</Stmt></BkToCstmrStmt></Document>
