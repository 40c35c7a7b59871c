import java.net.http.*;
import java.security.*;
import java.security.spec.*;
import java.util.*;
import java.util.concurrent.Flow;

/** Signs a request (RFC 9421). `secret` is an hmac-sha256 key or the 32 bytes of a private ed25519 key, in hex. */
record Signer(String keyId, String algorithm, String secret) {
    void sign(HttpRequest.Builder builder) {
        try {
            HttpRequest request = builder.build();
            String covered = "\"@method\" \"@target-uri\"";
            String base = "\"@method\": " + request.method() + "\n\"@target-uri\": " + request.uri() + "\n";
            if (!request.method().equals("GET")) {
                var headers = builder.setHeader("content-digest", "sha-256=:" + digest(request) + ":").build().headers();
                covered += " \"content-type\" \"content-digest\" \"idempotency-key\"";
                for (String name : List.of("content-type", "content-digest", "idempotency-key"))
                    base += '"' + name + "\": " + headers.firstValue(name).orElseThrow() + "\n";
            }
            String input = "(%s);created=%s;keyid=\"%s\";alg=\"%s\";nonce=\"%s\""
                .formatted(covered, System.currentTimeMillis() / 1000, keyId, algorithm, UUID.randomUUID());
            byte[] signature = signature(HexFormat.of().parseHex(secret), (base + "\"@signature-params\": " + input).getBytes("UTF-8"));
            builder.setHeader("signature-input", "sp=" + input).setHeader("signature", "sp=:" + Base64.getEncoder().encodeToString(signature) + ":");
        } catch (Exception error) { throw new IllegalStateException("cannot sign with the key " + keyId, error); }
    }

    private byte[] signature(byte[] key, byte[] base) throws GeneralSecurityException {
        if (algorithm.equals("hmac-sha256")) {
            var mac = javax.crypto.Mac.getInstance("HmacSHA256");
            mac.init(new javax.crypto.spec.SecretKeySpec(key, "HmacSHA256"));
            return mac.doFinal(base);
        }
        var signer = Signature.getInstance(algorithm);
        signer.initSign(KeyFactory.getInstance(algorithm).generatePrivate(new EdECPrivateKeySpec(NamedParameterSpec.ED25519, key)));
        signer.update(base);
        return signer.sign();
    }

    private static String digest(HttpRequest request) throws GeneralSecurityException {
        var body = HttpResponse.BodySubscribers.ofByteArray();
        request.bodyPublisher().orElseThrow().subscribe(new Flow.Subscriber<java.nio.ByteBuffer>() {
            public void onSubscribe(Flow.Subscription subscription) { body.onSubscribe(subscription); }
            public void onNext(java.nio.ByteBuffer bytes) { body.onNext(List.of(bytes)); }
            public void onError(Throwable error) { body.onError(error); }
            public void onComplete() { body.onComplete(); }
        });
        return Base64.getEncoder().encodeToString(MessageDigest.getInstance("SHA-256").digest(body.getBody().toCompletableFuture().join()));
    }
}
