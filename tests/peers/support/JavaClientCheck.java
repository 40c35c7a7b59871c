import java.net.URI;
import java.net.http.*;
import java.nio.file.Files;
import java.time.LocalDate;
import java.util.*;
import org.openapitools.client.*;
import org.openapitools.client.api.SpApi;
import org.openapitools.client.model.*;

/** Prints one line for each kind of response that the example shop does not read. */
class JavaClientCheck {
    public static void main(String[] arguments) throws Exception {
        var settings = ApiClient.createDefaultObjectMapper().readTree(new java.io.File(arguments[0]));
        var key = settings.get("key");
        var signer = new Signer(key.get("key_id").asText(), key.get("algorithm").asText(), key.get("secret").asText());
        var client = new ApiClient().setRequestInterceptor(signer::sign);
        client.updateBaseUri(settings.get("url").asText());
        var api = new SpApi(client);
        var day = LocalDate.parse(arguments[1]);

        var products = "reference,title,application,scope,price\nA,绿茶,pay_per_use,local,3.00\nB,红茶,pay_per_use,local,x\n";
        System.out.println("stream: " + Files.readAllLines(api.sendProductFile("products-1", products).toPath()).size() + " lines");
        System.out.println("statement: " + statement(api, day).contains("net_fen"));
        System.out.println("check: " + api.sendReconciliationFile(day, "file-1", "nonsense\n", null, true).getRefusal());

        // The guide's way to upload an image.
        String id = api.openWorkOrder("question-1", new OpenWorkOrder().kind(WorkOrderKind.MERCHANT).topic(MerchantTopic.OTHER).text("见附件")).getWorkOrderId();
        byte[] image = HexFormat.of().parseHex("89504e470d0a1a0afffe0080");
        var upload = HttpRequest.newBuilder(URI.create(client.getBaseUri() + "/v1/sp/work-orders/" + id + "/attachments?name=a.png"))
            .headers("content-type", "application/octet-stream", "idempotency-key", "image-1").POST(HttpRequest.BodyPublishers.ofByteArray(image));
        signer.sign(upload);
        client.getHttpClient().send(upload.build(), HttpResponse.BodyHandlers.discarding());
        var entry = api.getWorkOrder(id).getEntries().stream().filter(one -> one.getAttachment() != null).findAny().orElseThrow();
        System.out.println("attachment: " + Arrays.equals(image, Files.readAllBytes(api.getWorkOrderAttachment(id, entry.getNumber()).toPath())));

        var app = new buyers.ApiClient();
        app.updateBaseUri(settings.get("public_url").asText());
        var purchase = new buyers.model.PlaceOrder().msisdn(arguments[2]).paymentPassword(arguments[3])
            .productId(settings.get("product_id").asText()).quantity(2).channel(buyers.model.PurchaseChannel.APP);
        for (String form : new String[] {"representation", "minimal"}) {
            var order = new buyers.api.OrdersApi(app).placeOrder(form, purchase, "return=" + form);
            System.out.println(form + ": " + order.getAmount() + " " + api.explainOrder(order.getOrderId()).getOrder().getTitle());
        }
    }

    /** Waits until the day is cut, and returns its statement. */
    static String statement(SpApi api, LocalDate day) throws Exception {
        while (true) {
            try {
                return Files.readString(api.getDayStatement(day).toPath());
            } catch (ApiException error) {
                if (!error.getMessage().contains("day_open")) throw error;
                Thread.sleep(200);
            }
        }
    }
}
