// The same shop in Java 17, with nothing but the JDK: it signs and checks HTTP Message Signatures (RFC 9421) by hand.
//
//     mpss sandbox --webhook-url http://127.0.0.1:8000/webhooks --ready-file ready.json
//     java Shop.java ready.json
//
// The JDK has no JSON; `text` is enough for this example, and no substitute for your library.

import com.sun.net.httpserver.*;
import java.net.*;
import java.net.http.*;
import java.nio.file.*;
import java.security.*;
import java.security.spec.X509EncodedKeySpec;
import java.time.Instant;
import java.util.*;
import java.util.concurrent.*;
import java.util.regex.*;
import java.util.stream.*;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

class Shop {
    static final HttpClient CLIENT = HttpClient.newHttpClient();
    static final Map<String, PublicKey> PLATFORM = new HashMap<>();
    static final Set<String> NONCES = ConcurrentHashMap.newKeySet(), DELIVERED = ConcurrentHashMap.newKeySet(),
        CANCELLED = ConcurrentHashMap.newKeySet();
    static String node, webhookUrl, keyId;
    static byte[] secret;
    static long lastEvent = 0;

    public static void main(String[] arguments) throws Exception {
        String ready = Files.readString(Path.of(arguments[0]));
        node = all(ready, "url").get(0);
        webhookUrl = text(ready, "webhook_url");
        keyId = text(ready, "key_id");
        secret = HexFormat.of().parseHex(text(ready, "secret"));
        List<String> names = all(ready.substring(ready.indexOf("platform_keys")), "key_id"), keys = all(ready, "public_key");
        for (int i = 0; i < keys.size(); i++) {
            // The X.509 encoding of an Ed25519 key has a fixed 12-byte prefix.
            byte[] encoded = HexFormat.of().parseHex("302a300506032b6570032100" + keys.get(i));
            PLATFORM.put(names.get(i), KeyFactory.getInstance("Ed25519").generatePublic(new X509EncodedKeySpec(encoded)));
        }
        URI address = URI.create(webhookUrl);
        HttpServer server = HttpServer.create(new InetSocketAddress(address.getHost(), address.getPort()), 0);
        server.setExecutor(Executors.newCachedThreadPool());
        server.createContext(address.getPath(), Shop::handleWebhook);
        server.createContext("/driver", Shop::handleTask);
        server.start();
    }

    // Requests to the platform. A retry has the same idempotency key and a new signature.

    static String callApi(String method, String path, String body) throws Exception {
        String id = UUID.randomUUID().toString();
        while (true) {
            Map<String, String> fields = new LinkedHashMap<>();
            fields.put("@method", method);
            fields.put("@target-uri", node + path);
            if (body != null) {
                fields.put("content-type", "application/json");
                fields.put("content-digest", digest(body.getBytes("UTF-8")));
                fields.put("idempotency-key", id);
            }
            String names = fields.keySet().stream().map(name -> '"' + name + '"').collect(Collectors.joining(" ", "(", ")"));
            String input = names + ";created=" + Instant.now().getEpochSecond() + ";keyid=\"" + keyId
                + "\";alg=\"hmac-sha256\";nonce=\"" + UUID.randomUUID() + '"';
            Mac mac = Mac.getInstance("HmacSHA256");
            mac.init(new SecretKeySpec(secret, "HmacSHA256"));
            String signature = Base64.getEncoder().encodeToString(mac.doFinal(base(fields, input).getBytes("UTF-8")));
            var request = HttpRequest.newBuilder(URI.create(node + path)).timeout(java.time.Duration.ofSeconds(20))
                .method(method, body == null ? HttpRequest.BodyPublishers.noBody() : HttpRequest.BodyPublishers.ofString(body))
                .header("Signature-Input", "sp=" + input).header("Signature", "sp=:" + signature + ":");
            fields.forEach((name, value) -> { if (!name.startsWith("@")) request.header(name, value); });
            try {
                HttpResponse<String> response = CLIENT.send(request.build(), HttpResponse.BodyHandlers.ofString());
                if (response.statusCode() < 300) return response.body();
                if (!List.of(429, 503, 504).contains(response.statusCode())) throw new IllegalStateException(response.body());
                Thread.sleep(1000 * Math.min(5, response.headers().firstValueAsLong("Retry-After").orElse(1)));
            } catch (java.io.IOException noResponse) {
                Thread.sleep(1000); // the outcome is unknown, so retry the same request
            }
        }
    }

    static synchronized void readEvents() throws Exception {
        while (true) {
            List<String> numbers = all(callApi("GET", "/v1/sp/events?after=" + lastEvent, null), "number");
            if (numbers.isEmpty()) return;
            lastEvent = Long.parseLong(numbers.get(numbers.size() - 1));
        }
    }

    // Webhooks. Verify the signature first. A repeated webhook has no effect and gets the same result.

    static void handleWebhook(HttpExchange exchange) throws java.io.IOException {
        byte[] body = exchange.getRequestBody().readAllBytes();
        String json;
        int status = 200;
        try {
            verifyWebhook(exchange.getRequestHeaders(), body);
            String webhooks = new String(body, "UTF-8");
            List<String> kinds = all(webhooks, "kind"), orders = all(webhooks, "order_id");
            json = IntStream.range(0, orders.size()).mapToObj(i -> process(kinds.get(i), orders.get(i)))
                .collect(Collectors.joining(",", "{\"results\":[", "]}"));
        } catch (Exception refused) {
            status = 401;
            json = "{}";
        }
        reply(exchange, status, json);
    }

    static String process(String kind, String order) {
        boolean cancels = kind.equals("cancel");
        if (cancels) CANCELLED.add(order);
        else if (!CANCELLED.contains(order)) DELIVERED.add(order); // deliver here, once per order
        String result = cancels || DELIVERED.contains(order) ? "accepted" : "refused";
        return "{\"order_id\":\"" + order + "\",\"result\":\"" + result + "\"}";
    }

    static void verifyWebhook(Headers headers, byte[] body) throws Exception {
        Matcher input = Pattern.compile("([a-z0-9]+)=(\\((.*?)\\).*)").matcher(headers.getFirst("Signature-Input"));
        if (!input.matches()) throw new SecurityException("no signature");
        List<String> covered = List.of(input.group(3).replace("\"", "").split(" "));
        Map<String, String> fields = new LinkedHashMap<>();
        for (String name : covered)
            fields.put(name, name.equals("@method") ? "POST" : name.equals("@target-uri") ? webhookUrl : headers.getFirst(name));
        Signature verifier = Signature.getInstance("Ed25519");
        verifier.initVerify(PLATFORM.get(parameter(input.group(2), "keyid")));
        verifier.update(base(fields, input.group(2)).getBytes("UTF-8"));
        String signature = headers.getFirst("Signature").replaceFirst(input.group(1) + "=:(.*):", "$1");
        long age = Math.abs(Instant.now().getEpochSecond() - Long.parseLong(parameter(input.group(2), "created")));
        if (!verifier.verify(Base64.getDecoder().decode(signature)) || age > 300
            || !covered.containsAll(List.of("@method", "@target-uri", "content-type", "content-digest"))
            || !digest(body).equals(headers.getFirst("Content-Digest")) || !NONCES.add(parameter(input.group(2), "nonce")))
            throw new SecurityException("the signature is invalid, expired or replayed");
    }

    /** Only for `mpss sp-conformance`, which names the request to send. */
    static void handleTask(HttpExchange exchange) throws java.io.IOException {
        String task = new String(exchange.getRequestBody().readAllBytes(), "UTF-8");
        reply(exchange, 202, "{}");
        try {
            String order = "/v1/sp/orders/" + text(task, "order_id");
            switch (text(task, "task")) {
                case "charge" -> callApi("POST", "/v1/sp/charges", task.replaceFirst("\"task\":\\s*\"charge\",?|,\\s*\"task\":\\s*\"charge\"", ""));
                case "refund" -> callApi("POST", order + "/refunds", "{\"amount\":\"" + text(task, "amount") + "\",\"reason\":\"not as described\"}");
                case "reversal" -> callApi("POST", order + "/reversal", "{\"reason\":\"sold out\"}");
                case "read_events" -> readEvents();
            }
        } catch (Exception error) {
            error.printStackTrace();
        }
    }

    static void reply(HttpExchange exchange, int status, String json) throws java.io.IOException {
        byte[] bytes = json.getBytes("UTF-8");
        exchange.sendResponseHeaders(status, bytes.length);
        try (var out = exchange.getResponseBody()) {
            out.write(bytes);
        }
    }

    /** The signature base (RFC 9421, 2.5): one line for each component, then the parameters. */
    static String base(Map<String, String> fields, String input) {
        String lines = fields.entrySet().stream().map(one -> '"' + one.getKey() + "\": " + one.getValue() + "\n").collect(Collectors.joining());
        return lines + "\"@signature-params\": " + input;
    }

    static String digest(byte[] body) throws Exception {
        return "sha-256=:" + Base64.getEncoder().encodeToString(MessageDigest.getInstance("SHA-256").digest(body)) + ":";
    }

    static String parameter(String input, String name) {
        Matcher found = Pattern.compile(";" + name + "=\"?([^;\"]+)").matcher(input);
        return found.find() ? found.group(1) : "";
    }

    static String text(String json, String name) {
        return all(json, name).stream().findFirst().orElse("");
    }

    /** Returns the value of every string or number member with this name. */
    static List<String> all(String json, String name) {
        Matcher found = Pattern.compile("\"" + name + "\":\\s*\"?([^\",}\\]]+)").matcher(json);
        return found.results().map(one -> one.group(1)).toList();
    }
}
