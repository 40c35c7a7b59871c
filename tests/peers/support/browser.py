"""Headless Chromium, driven through WebDriver."""

import base64
import contextlib
import itertools
import json
import os
import shutil
from pathlib import Path

from support.checks import TIMEOUT, CheckFailed, until


def is_stale_error(error):
    """Whether a WebDriver error means that the element's page has been replaced."""
    from selenium.common.exceptions import StaleElementReferenceException

    # During navigation WebDriver reports a stale element as a generic error.
    return isinstance(error, StaleElementReferenceException) or "does not belong to the document" in str(error)


class Browser:
    """Chromium with the viewport of a phone or a desktop. JavaScript is disabled unless `has_scripts` is set."""

    def __init__(self, directory, width, height, language, screenshots, has_scripts=False, is_private=False):
        from selenium import webdriver
        from selenium.webdriver.chrome.service import Service

        for executable in ("chromium", "chromedriver"):
            assert shutil.which(executable), f"{executable} is not installed"
        self.screenshots, self.language, self.number = screenshots, language, itertools.count(1)
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which("chromium")
        profile = os.path.join(directory, f"profile-{width}-{language}-{os.urandom(4).hex()}")
        for argument in ("--headless=new", "--no-sandbox", "--disable-dev-shm-usage", "--disable-gpu", f"--user-data-dir={profile}"):
            options.add_argument(argument)
        # Headless Chromium would still draw its toolbar and start renderers that no test uses.
        options.add_argument("--kiosk")
        options.add_argument("--disable-features=BackForwardCache,RenderDocument,SpareRendererForSitePerProcess,WebUIOmniboxPopup,WebUIOmniboxAimPopup")
        # A private window is cheaper, because it records no history and no form entries.
        if is_private:
            options.add_argument("--incognito")
        # The browser does not trust the demo's root CA.
        options.accept_insecure_certs = True
        # Pages must work without JavaScript, as on WAP phones.
        if not has_scripts:
            options.add_experimental_option("prefs", {"profile.managed_default_content_settings.javascript": 2})
        options.set_capability("goog:loggingPrefs", {"browser": "ALL", "performance": "ALL"})
        self.driver = webdriver.Chrome(options=options, service=Service(shutil.which("chromedriver")))
        self.driver.set_page_load_timeout(TIMEOUT)
        self.resize(width, height)
        self.driver.execute_cdp_cmd("Network.setExtraHTTPHeaders", {"headers": {"Accept-Language": language}})
        self.driver.execute_cdp_cmd("Network.enable", {})
        self.origins = set()

    def close(self):
        self.driver.quit()

    def resize(self, width, height):
        self.width, self.height = width, height
        screen = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600}
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", screen)

    def open(self, url):
        self.driver.get(url)
        self.check_page()

    def check_page(self):
        """Checks that the page fits the screen and logged no browser error, and records the origins it requested."""
        metrics = self.driver.execute_cdp_cmd("Page.getLayoutMetrics", {})
        content_width = metrics["cssContentSize"]["width"]
        if content_width > self.width:
            raise CheckFailed(f"{self.driver.current_url} is {content_width} px wide on a screen of {self.width} px")
        for entry in self.driver.get_log("browser"):
            # The browser logs the 4xx status of a refusal page, and the download of an icon that a navigation cancels.
            expected = ("Failed to load resource: the server responded with a status of 4", "icon from the Manifest")
            if not any(text in entry["message"] for text in expected):
                raise CheckFailed(f"{self.driver.current_url}: {entry['message']}")
        for entry in self.driver.get_log("performance"):
            message = json.loads(entry["message"])["message"]
            if message["method"] == "Network.requestWillBeSent":
                url = message["params"]["request"]["url"]
                if url.startswith("http"):
                    self.origins.add("/".join(url.split("/")[:3]))

    def image(self):
        """Returns the whole page as a PNG."""
        size = self.driver.execute_cdp_cmd("Page.getLayoutMetrics", {})["cssContentSize"]
        clip = {"x": 0, "y": 0, "width": self.width, "height": size["height"], "scale": 1}
        capture = {"captureBeyondViewport": True, "clip": clip}
        return base64.b64decode(self.driver.execute_cdp_cmd("Page.captureScreenshot", capture)["data"])

    def screenshot(self, name):
        """Saves an image of the whole page, if screenshots are enabled."""
        if self.screenshots:
            path = os.path.join(self.screenshots, f"{self.width}-{next(self.number):02}-{name}.png")
            with open(path, "wb") as file:
                file.write(self.image())

    def violations(self, more_tags=(), impacts=("serious", "critical")):
        """Returns the violations of WCAG 2.1 AA, and of the rules with `more_tags`, that axe-core finds. `impacts` may be `None` for all."""
        self.driver.execute_script(Path(os.environ["NODE_PATH"], "axe-core", "axe.min.js").read_text())
        tags = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", *more_tags]
        found = self.driver.execute_script("return axe.run(arguments[0])", {"runOnly": tags, "resultTypes": ["violations"], "preload": False})
        return [(rule["id"], rule["nodes"][0]["html"]) for rule in found["violations"] if not impacts or rule["impact"] in impacts]

    def scanned(self):
        """Returns the content of the barcodes and QR codes on the page."""
        return [text for _, text in self.barcodes()]

    def barcodes(self):
        """Returns the symbology and the content of each code that zxing-cpp reads from a screenshot."""
        import io

        import PIL.Image
        import zxingcpp

        return sorted((code.format.name, code.text) for code in zxingcpp.read_barcodes(PIL.Image.open(io.BytesIO(self.image()))))

    def find(self, selector):
        from selenium.webdriver.common.by import By

        return self.driver.find_elements(By.CSS_SELECTOR, selector)

    def console_pages(self):
        """Returns the URL of each page in the console's sidebar, and in the tabs of its entries."""
        links = lambda selector: [link.get_attribute("href") for link in self.find(selector)]
        pages = []
        for entry in links("#menu li a"):
            self.open(entry)
            pages += links("#pages a") or [entry]
        return pages

    def one(self, selector):
        """Waits for an element that matches `selector`, and returns the first."""
        with contextlib.suppress(CheckFailed):
            return until(selector, TIMEOUT, lambda: self.find(selector))[0]
        raise CheckFailed(f"{self.driver.current_url} has no {selector}:\n{self.driver.page_source[:3000]}")

    def retry_if_stale(self, read):
        """Returns the result of `read`, retrying if the page reloads meanwhile, as that of an open order does."""
        from selenium.common.exceptions import WebDriverException

        for _ in range(10):
            try:
                return read()
            except WebDriverException as error:
                if not is_stale_error(error):
                    raise
        raise CheckFailed(f"{self.driver.current_url} keeps reloading")

    def text(self):
        return self.retry_if_stale(lambda: self.one("body").text)

    def attribute(self, selector, name):
        return self.retry_if_stale(lambda: self.one(selector).get_attribute(name))

    def fill(self, form, **fields):
        """Enters each text at once, as an input method does. Single keystrokes take twice the CPU time."""
        focus = "const field = arguments[0]; field.focus(); field.value = ''; return field === document.activeElement && !field.readOnly"
        for name, value in fields.items():
            if not self.driver.execute_script(focus, self.one(f"{form} [name={name}]")):
                raise CheckFailed(f"{self.driver.current_url}: the field {name} accepts no input")
            self.driver.execute_cdp_cmd("Input.insertText", {"text": str(value)})

    def submit(self, form, **fields):
        """Fills in a form and presses its first button."""
        self.fill(form, **fields)
        self.press(f"{form} button")

    def set_date(self, selector, value):
        # The order of a date's parts depends on the locale, so WebDriver sets the value. This works with JavaScript disabled.
        self.driver.execute_script("arguments[0].value = arguments[1]", self.one(selector), value)

    def choose(self, selector, value):
        from selenium.webdriver.support.select import Select

        Select(self.one(selector)).select_by_value(value)

    def press(self, selector):
        """Clicks an element and, for a button, waits for the next page.

        On a busy machine WebDriver returns before the form is submitted.
        """
        pressed = self.one(selector)
        sends = pressed.tag_name == "button"
        # WebDriver does not scroll to an element that is on the screen but behind the wallet's tabs.
        self.driver.execute_script("arguments[0].scrollIntoView({block: 'nearest'})", pressed)
        pressed.click()
        if sends:
            until(f"the page after a click on {selector}", TIMEOUT, lambda: self.is_stale(pressed))
        self.check_page()

    def is_stale(self, element):
        """Whether the page of this element has been replaced."""
        from selenium.common.exceptions import WebDriverException

        try:
            element.is_enabled()
        except WebDriverException as error:
            return is_stale_error(error)
        return False

    def follow(self, text):
        from selenium.webdriver.common.by import By

        links = self.driver.find_elements(By.PARTIAL_LINK_TEXT, text)
        if not links:
            raise CheckFailed(f"{self.driver.current_url} has no link {text}:\n{self.text()[:1500]}")
        self.driver.execute_script("arguments[0].scrollIntoView({block: 'nearest'})", links[0])
        links[0].click()
        until(f"the page behind the link {text}", TIMEOUT, lambda: self.is_stale(links[0]))
        self.check_page()

    def expect_refusal(self, code):
        """Waits for an alert with this error code."""
        self.one(f"[role=alert][data-code={code}]")

    def expand(self, form):
        """Expands the `details` element that contains the form."""
        self.press(f"details:has({form}) > summary")

    def reload_until_text(self, text):
        """Like `wait_for_text`, for a page that omits the records of a province that answers late."""
        try:
            until(text, TIMEOUT, lambda: text in self.text() or self.open(self.driver.current_url))
        except CheckFailed as error:
            raise CheckFailed(f"{error}\n{self.driver.current_url} has:\n{self.text()[:1500]}") from None

    def wait_for_text(self, text):
        with contextlib.suppress(CheckFailed):
            return until(text, TIMEOUT, lambda: text in self.text())
        raise CheckFailed(f"{self.driver.current_url} does not contain {text!r}:\n{self.text()[:1500]}")
