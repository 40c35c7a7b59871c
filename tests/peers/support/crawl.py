"""Follows every link that a signed-in user sees, and finds what a Chinese reader should not meet."""

import collections
import re
import urllib.parse

import lxml.html
import requests

from support.checks import TIMEOUT

# Three English words in a row, of which at least two are in lower case.
ENGLISH = re.compile(r"\b[A-Za-z][a-z']*[,:]? [a-z][a-z']*[,:]? [a-z]{2,}\b")
# A name in the API's spelling, such as `sp_refused`.
API_NAME = re.compile(r"(?<![\w/.=-])[a-z]+(?:_[a-z0-9]+)+(?![\w/=-])", re.ASCII)
# Words in a field's label that ask for a machine's units or bookkeeping.
MACHINE_TERM = re.compile(r"JSON|RFC ?3339|ppm|毫秒|（分）|游标|版本号|^版本$")
# Commands, identifiers, the English text of the service agreement and the demo's own bar are not the page's prose.
NOT_PROSE = "//script | //style | //code | //pre | //textarea[@name='text_en'] | //*[contains(@class, 'demo-bar')]"


def shape_of(url):
    """Returns what the pages of one kind have in common: the path without ids, and the names of the parameters."""
    parts = urllib.parse.urlsplit(url)
    path = re.sub(r"[^/]*\d[^/]*", "*", parts.path)
    names = {name for name, _ in urllib.parse.parse_qsl(parts.query)}
    # Exports are limited per hour, so a page's file counts once, with any filters.
    return path, ("format",) if "format" in names else tuple(sorted(names))


def language_faults(page):
    """Yields the fields and texts of a Chinese page that are meant for a machine or an English reader."""
    for field in page.xpath("//input[not(@type='hidden')] | //textarea"):
        if re.match(r'\s*(\[\s*[\]{"\d]|\{\s*["}])', field.value or ""):
            yield f"the field {field.name} holds JSON"
    for label in page.xpath("//label/span[1] | //legend"):
        if MACHINE_TERM.search(label.text_content().strip()):
            yield f"the field {label.text_content().strip()} is in a machine's terms"
    for element in page.xpath(NOT_PROSE):
        element.drop_tree()
    for text in page.xpath("//text() | //@placeholder | //@aria-label | //@title | //@alt"):
        if ENGLISH.search(text):
            yield f"English: {text.strip()[:120]}"
        elif name := API_NAME.search(text):
            yield f"a name of the API: {name[0]}"


def crawl(first_url, pages_per_shape=1):
    """Visits the pages that links lead to from `first_url`, within its origin and in Chinese.

    Returns the URLs of the pages, and the faults with the URL at which each was first seen.
    """
    origin = urllib.parse.urljoin(first_url, "/")
    queue, queued, shapes = collections.deque([(first_url, first_url)]), set(), collections.Counter()
    pages, faults = [], {}
    with requests.Session() as session:
        session.headers["accept-language"] = "zh-CN"
        while queue:
            url, source = queue.popleft()
            response = session.get(url, timeout=TIMEOUT)
            # A guest gets the sign-in form, which leads on to the page.
            if not response.ok and not (response.status_code == 401 and 'name="mpss-next"' in response.text):
                faults.setdefault(f"status {response.status_code} for {url}", source)
            if not response.ok or not response.headers.get("content-type", "").startswith("text/html"):
                continue
            pages.append(response.url)
            page = lxml.html.fromstring(response.text)
            for fault in language_faults(page):
                faults.setdefault(fault, response.url)
            for href in page.xpath("//a[not(@lang or contains(@href, 'lang='))]/@href"):
                link = urllib.parse.urldefrag(urllib.parse.urljoin(response.url, href)).url
                if link.startswith(origin) and link not in queued and shapes[shape_of(link)] < pages_per_shape:
                    queued.add(link)
                    shapes[shape_of(link)] += 1
                    queue.append((link, response.url))
    return pages, faults
