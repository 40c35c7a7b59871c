import { createHash, createPublicKey, verify } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";
import type { PlatformKey, SpApi } from "./typescript-client";

/** Verifies the ed25519 signatures of webhooks (RFC 9421). `url` is the webhook URL as registered with the operator. */
export function verifier(api: SpApi, url: string) {
  const nonces = new Map<string, number>();
  let known = { keys: [] as PlatformKey[], readAt: 0 };
  const find = (pattern: RegExp, text: unknown) => {
    const match = pattern.exec(String(text ?? ""));
    if (!match) throw new Error("the signature is missing or malformed");
    return match[1];
  };

  // Throws unless the platform has sent this request in the last five minutes, and it has not arrived before.
  return async (headers: IncomingHttpHeaders, body: Buffer) => {
    const now = Date.now() / 1000;
    if (now - known.readAt > 60) known = { keys: (await api.getPlatformKeys()).keys, readAt: now };
    const input = find(/^[^=]+=(.*)/, headers["signature-input"]);
    const covered = find(/^\("(.*?)"\)/, input).split('" "');
    const values: IncomingHttpHeaders = { ...headers, "@method": "POST", "@target-uri": url, "@signature-params": input };
    const base = [...covered, "@signature-params"].map((name) => `"${name}": ${values[name]}`).join("\n");
    const key = known.keys.find((one) => one.keyId === find(/;keyid="(.*?)"/, input) && one.status !== "certifies");
    if (!key) throw new Error("the signing key is unknown");
    // The X.509 encoding of an Ed25519 key has a fixed prefix.
    const publicKey = createPublicKey({ key: Buffer.from("302a300506032b6570032100" + key.publicKey, "hex"), format: "der", type: "spki" });
    const created = Number(find(/;created=(\d+)/, input));
    const nonce = find(/;nonce="(.*?)"/, input);
    for (const [old, time] of nonces) if (now - time > 300) nonces.delete(old);
    const isValid = verify(null, Buffer.from(base), publicKey, Buffer.from(find(/=:(.*):/, headers.signature), "base64"))
      && ["@method", "@target-uri", "content-type", "content-digest"].every((name) => covered.includes(name))
      && headers["content-digest"] === `sha-256=:${createHash("sha256").update(body).digest("base64")}:`
      && Math.abs(now - created) <= 300 && !nonces.has(nonce);
    if (!isValid) throw new Error("the signature is invalid, expired or replayed");
    nonces.set(nonce, created);
  };
}
