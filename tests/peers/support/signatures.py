"""HTTP message signatures (RFC 9421) by http-message-signatures, with SM2 by gmssl."""

import secrets

COVERED = ("@method", "@target-uri", "content-type", "content-digest", "idempotency-key")


def algorithms():
    """Returns the signature algorithms by name: those of the library, and SM2 from gmssl."""
    from gmssl import sm2
    from http_message_signatures import algorithms as known

    def crypt(private, public):
        cipher = sm2.CryptSM2(private, "")
        # The constructor would mistake a leading 04 of the key for the uncompressed-point prefix.
        cipher.public_key = public
        return cipher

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
    """Returns the public point of a private key in gmssl's format, without the 04 prefix."""
    from gmssl import sm2

    return sm2.CryptSM2(private, "")._kg(int(private, 16), sm2.default_ecc_table["g"])


class Key:
    """A signing key of an SP. `id` is assigned when the key is registered."""

    def __init__(self, algorithm):
        from cryptography.hazmat.primitives import serialization
        from cryptography.hazmat.primitives.asymmetric import ed25519

        self.algorithm, self.id = algorithm, None
        if algorithm == "hmac-sha256":
            self.private = secrets.token_bytes(32)
            self.registration = {"secret": self.private.hex()}
        elif algorithm == "ed25519":
            self.private = ed25519.Ed25519PrivateKey.generate()
            raw = serialization.Encoding.Raw, serialization.PublicFormat.Raw
            self.registration = {"public_key": self.private.public_key().public_bytes(*raw).hex()}
        else:
            self.private = f"{secrets.randbelow(1 << 255) + 1:064x}"
            self.registration = {"public_key": "04" + sm2_public(self.private)}


class Message:
    """A request in the form that http-message-signatures expects."""

    def __init__(self, method, url, headers):
        self.method, self.url, self.headers = method, url, headers


class KeyResolver:
    """Resolves one private key, and public keys by id."""

    def __init__(self, private=None, public=None):
        self.private, self.public = private, public

    def resolve_private_key(self, _):
        return self.private

    def resolve_public_key(self, key_id):
        return self.public.get(key_id)
