"""Explains why TLS fails between a client and a broker.

OpenSSL names the check that failed. Users need the setting of Kafka that is wrong.
"""

import ssl

_OTHER_HOST = (62, 64)
"""OpenSSL's codes for a name and for an address that the certificate lacks."""
_UNTRUSTED = (2, 18, 19, 20, 21)
_PLAINTEXT = ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE", "PACKET_LENGTH_TOO_LONG")
_OF_CLIENT = ("CERTIFICATE", "UNKNOWN_CA", "HANDSHAKE_FAILURE")
"""Parts of the alerts with which a broker refuses the certificate of a client."""


def explain_tls_failure(error: ssl.SSLError, host: str) -> str:
    """Return the reason and the fix.

    Args:
        host: name or address to which the client has connected.
    """
    if isinstance(error, ssl.SSLCertVerificationError):
        return _explain_rejected_certificate(error, host)
    reason = error.reason or str(error)
    if reason in _PLAINTEXT:
        return (
            "the listener has no TLS; set security.protocol to PLAINTEXT or SASL_PLAINTEXT, or "
            "use the address of a listener with TLS"
        )
    text = reason.lower().replace("_", " ")
    if "ALERT" in reason and any(part in reason for part in _OF_CLIENT):
        return (
            f"the broker refuses the client's certificate ({text}); set ssl.keystore.location to "
            "a key with a certificate that the broker trusts"
        )
    return f"TLS failed: {text}"


def _explain_rejected_certificate(error: ssl.SSLCertVerificationError, host: str) -> str:
    """Return why the client refuses the certificate of the broker."""
    if error.verify_code in _OTHER_HOST:
        return (
            f"the broker's certificate is not valid for {host}; use a host name that it has, or "
            "set ssl.endpoint.identification.algorithm to an empty value to accept every name"
        )
    if error.verify_code in _UNTRUSTED:
        return (
            "the broker's certificate is not trusted; set ssl.truststore.location to a file with "
            "the certificate of its authority"
        )
    return f"the broker's certificate is invalid: {error.verify_message}"
