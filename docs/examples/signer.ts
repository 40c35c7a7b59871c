import { createHash, createHmac, createPrivateKey, randomUUID, sign } from "node:crypto";
import type { Middleware } from "./typescript-client";

/** Signs each request (RFC 9421). `secret` is an hmac-sha256 key or the 32 bytes of a private ed25519 key, in hex. */
export function signer(key: { key_id: string; algorithm: string; secret: string }): Middleware {
  const signature = (base: Buffer) => {
    if (key.algorithm === "hmac-sha256") return createHmac("sha256", Buffer.from(key.secret, "hex")).update(base).digest();
    // The PKCS #8 encoding of an Ed25519 key has a fixed prefix.
    const encoded = Buffer.from("302e020100300506032b657004220420" + key.secret, "hex");
    return sign(null, base, createPrivateKey({ key: encoded, format: "der", type: "pkcs8" }));
  };
  return {
    async pre({ url, init }) {
      const headers = new Headers(init.headers);
      // `fetch` sends the URL in this normalized form.
      const covered = [["@method", init.method], ["@target-uri", new URL(url).href]];
      if (init.method !== "GET") {
        const body = Buffer.from(await new Response(init.body).arrayBuffer());
        headers.set("content-digest", `sha-256=:${createHash("sha256").update(body).digest("base64")}:`);
        for (const name of ["content-type", "content-digest", "idempotency-key"]) covered.push([name, headers.get(name)!]);
      }
      const input = `(${covered.map(([name]) => `"${name}"`).join(" ")});created=${Math.floor(Date.now() / 1000)}`
        + `;keyid="${key.key_id}";alg="${key.algorithm}";nonce="${randomUUID()}"`;
      const base = [...covered, ["@signature-params", input]].map(([name, value]) => `"${name}": ${value}`).join("\n");
      headers.set("signature-input", `sp=${input}`);
      headers.set("signature", `sp=:${signature(Buffer.from(base)).toString("base64")}:`);
      return { url, init: { ...init, headers } };
    },
  };
}
