"""HTTP message signatures (RFC 9421) by http-message-signatures, with SM2 by gmssl."""

import secrets

COVERED = ("@method", "@target-uri", "content-type", "content-digest", "idempotency-key")


def algorithms():
    """The algorithms by their names: those of the library, and SM2 as gmssl has it."""
    from gmssl import sm2
    from http_message_signatures import algorithms as known

    def crypt(private, public):
        made = sm2.CryptSM2(private, "")
        # Given at once, one that happens to begin with 04 would be taken for one with a mark in front.
        made.public_key = public
        return made

    class Sm2Sm3(known.HTTPSignatureAlgorithm):
        algorithm_id = "sm2-sm3"

        def __init__(self, public_key=None, private_key=None):
            self.public, self.private = public_key, private_key

        def sign(self, message):
            return bytes.fromhex(crypt(self.private, sm2_public(self.private)).sign_with_sm3(message))

        def verify(self, signature, message):
            if not crypt("", self.public).verify_with_sm3(signature.hex(), message):
                raise ValueError("the SM2 signature is wrong")

    return {"hmac-sha256": known.HMAC_SHA256, "ed25519": known.ED25519, "sm2-sm3": Sm2Sm3}


def sm2_public(private):
    """The public point of a private key, as gmssl writes it: without the mark in front."""
    from gmssl import sm2

    return sm2.CryptSM2(private, "")._kg(int(private, 16), sm2.default_ecc_table["g"])


class Key:
    """One key of an SP; which one it is called is the operator's to say."""

    def __init__(self, algorithm):
        from cryptography.hazmat.primitives import serialization
        from cryptography.hazmat.primitives.asymmetric import ed25519

        self.algorithm, self.id = algorithm, None
        if algorithm == "hmac-sha256":
            self.private = secrets.token_bytes(32)
            self.set = {"secret": self.private.hex()}
        elif algorithm == "ed25519":
            self.private = ed25519.Ed25519PrivateKey.generate()
            raw = serialization.Encoding.Raw, serialization.PublicFormat.Raw
            self.set = {"public_key": self.private.public_key().public_bytes(*raw).hex()}
        else:
            self.private = f"{secrets.randbelow(1 << 255) + 1:064x}"
            self.set = {"public_key": "04" + sm2_public(self.private)}


class Message:
    """A request as the library wants to see one."""

    def __init__(self, method, url, headers):
        self.method, self.url, self.headers = method, url, headers


class OneKey:
    """Resolves the one key there is."""

    def __init__(self, private=None, public=None):
        self.private, self.public = private, public

    def resolve_private_key(self, _):
        return self.private

    def resolve_public_key(self, key_id):
        return self.public.get(key_id)
