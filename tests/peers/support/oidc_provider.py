"""A third-party OpenID Connect provider (oidc-provider-mock) whose ID tokens can be forged."""

import base64
import json
import logging
import os
import threading

from support.secure_demo import ListenerClient, PageClient


class OidcProvider:
    """The provider, with a hook that can alter the ID token and sign it with a published or an unpublished key."""

    def __init__(self):
        import oidc_provider_mock
        from joserfc.jwk import RSAKey
        from werkzeug.serving import make_server

        os.environ["AUTHLIB_INSECURE_TRANSPORT"] = "1"
        logging.getLogger("werkzeug").setLevel(logging.ERROR)
        self.forgery, app = None, oidc_provider_mock.app()
        self.listed, self.unlisted = (RSAKey.generate_key(2048, {"kid": "second"}) for _ in range(2))
        self.accepts_only_post = False
        app.after_request(self.forge)
        server = make_server("127.0.0.1", 0, app, threaded=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.url = f"http://127.0.0.1:{server.server_port}"

    def forge(self, response):
        from flask import request
        from joserfc import jwt

        body = response.get_json(silent=True) or {}
        if self.accepts_only_post and "token_endpoint" in body:
            response.set_data(json.dumps(body | {"token_endpoint_auth_methods_supported": ["client_secret_post"]}))
        elif self.accepts_only_post and "id_token" in body and "authorization" in request.headers:
            response.status_code = 401
            response.set_data(json.dumps({"error": "invalid_client"}))
        elif self.forgery and "keys" in body:
            response.set_data(json.dumps({"keys": [self.listed.as_dict(private=False)]}))
        elif self.forgery and "id_token" in body:
            changes, key = self.forgery
            claims = json.loads(base64.urlsafe_b64decode(body["id_token"].split(".")[1] + "==")) | changes
            response.set_data(json.dumps(body | {"id_token": jwt.encode({"alg": "RS256", "kid": "second"}, claims, key)}))
        return response

    def sign_in(self, pages, account, forgery=None, finisher=None, start="/operator/sso"):
        """Runs the sign-in flow and returns the status of the final page."""
        self.forgery = forgery
        page = pages.go(start).headers["location"].removeprefix(self.url)
        back = PageClient(ListenerClient(self.url, "", None)).go(page, sub=account).headers["location"]
        return (finisher or pages).go(back.removeprefix(pages.client.url)).status
