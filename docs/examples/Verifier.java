import java.security.*;
import java.security.spec.X509EncodedKeySpec;
import java.util.*;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import org.openapitools.client.api.SpApi;
import org.openapitools.client.model.*;

/** Verifies the ed25519 signatures of webhooks (RFC 9421). `url` is the webhook URL as registered with the operator. */
class Verifier {
    private final SpApi api;
    private final String url;
    private final Map<String, Long> nonces = new HashMap<>();
    private List<PlatformKey> keys;
    private long keysReadAt;

    Verifier(SpApi api, String url) {
        this.api = api;
        this.url = url;
    }

    /** Throws unless the platform has sent this request in the last five minutes, and it has not arrived before. */
    synchronized void verify(UnaryOperator<String> header, byte[] body) throws Exception {
        long now = System.currentTimeMillis() / 1000;
        if (now - keysReadAt > 60) {
            keys = api.getPlatformKeys().getKeys();
            keysReadAt = now;
        }
        String input = find("^[^=]+=(.*)", header.apply("signature-input"));
        var covered = List.of(find("^\\(\"(.*?)\"\\)", input).split("\" \""));
        String base = "";
        for (String name : covered)
            base += '"' + name + "\": " + (name.equals("@method") ? "POST" : name.equals("@target-uri") ? url : header.apply(name)) + "\n";
        String keyId = find(";keyid=\"(.*?)\"", input);
        var key = keys.stream().filter(one -> one.getKeyId().equals(keyId) && one.getStatus() != PlatformKeyStatus.CERTIFIES).findAny()
            .orElseThrow(() -> new SecurityException("the signing key is unknown"));
        // The X.509 encoding of an Ed25519 key has a fixed prefix.
        var encoded = new X509EncodedKeySpec(HexFormat.of().parseHex("302a300506032b6570032100" + key.getPublicKey()));
        var verifier = Signature.getInstance("Ed25519");
        verifier.initVerify(KeyFactory.getInstance("Ed25519").generatePublic(encoded));
        verifier.update((base + "\"@signature-params\": " + input).getBytes("UTF-8"));
        String digest = "sha-256=:" + Base64.getEncoder().encodeToString(MessageDigest.getInstance("SHA-256").digest(body)) + ":";
        long created = Long.parseLong(find(";created=(\\d+)", input));
        nonces.values().removeIf(time -> now - time > 300);
        boolean isValid = verifier.verify(Base64.getDecoder().decode(find("=:(.*):", header.apply("signature"))))
            && covered.containsAll(List.of("@method", "@target-uri", "content-type", "content-digest"))
            && digest.equals(header.apply("content-digest")) && Math.abs(now - created) <= 300
            && nonces.putIfAbsent(find(";nonce=\"(.*?)\"", input), created) == null;
        if (!isValid) throw new SecurityException("the signature is invalid, expired or replayed");
    }

    private static String find(String pattern, String text) {
        var match = Pattern.compile(pattern).matcher(Objects.toString(text, ""));
        if (!match.find()) throw new SecurityException("the signature is missing or malformed");
        return match.group(1);
    }
}
