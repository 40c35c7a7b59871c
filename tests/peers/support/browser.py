"""Headless Chromium without JavaScript, driven through WebDriver."""

import base64
import contextlib
import itertools
import json
import os
import shutil

from support.checks import TIMEOUT, CheckFailed, until


class Browser:
    """Chromium without scripts, its window as wide as a phone or a desk."""

    def __init__(self, folder, width, height, language, shots):
        from selenium import webdriver
        from selenium.webdriver.chrome.service import Service

        for program in ("chromium", "chromedriver"):
            assert shutil.which(program), f"{program} is not installed"
        self.width, self.shots, self.language, self.number = width, shots, language, itertools.count(1)
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which("chromium")
        profile = os.path.join(folder, f"profile-{width}-{language}-{os.urandom(4).hex()}")
        for argument in ("--headless=new", "--no-sandbox", "--disable-dev-shm-usage", "--disable-gpu", f"--user-data-dir={profile}"):
            options.add_argument(argument)
        # The demo's root is in no browser's store.
        options.accept_insecure_certs = True
        # Pages work without scripts, as they did on the phones of WAP.
        options.add_experimental_option("prefs", {"profile.managed_default_content_settings.javascript": 2})
        options.set_capability("goog:loggingPrefs", {"browser": "ALL", "performance": "ALL"})
        self.driver = webdriver.Chrome(options=options, service=Service(shutil.which("chromedriver")))
        self.driver.set_page_load_timeout(TIMEOUT)
        screen = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600}
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", screen)
        self.driver.execute_cdp_cmd("Network.setExtraHTTPHeaders", {"headers": {"Accept-Language": language}})
        self.driver.execute_cdp_cmd("Network.enable", {})
        self.origins = set()

    def end(self):
        self.driver.quit()

    def open(self, url):
        self.driver.get(url)
        self.look()

    def look(self):
        """What holds for every page: nothing wider than the screen, nothing that the browser complains of."""
        metrics = self.driver.execute_cdp_cmd("Page.getLayoutMetrics", {})
        wide = metrics["cssContentSize"]["width"]
        if wide > self.width:
            raise CheckFailed(f"{self.driver.current_url} is {wide} wide on a screen of {self.width}")
        for entry in self.driver.get_log("browser"):
            # A refusal is a page with its own status, and the browser notes that.
            if "Failed to load resource: the server responded with a status of 4" not in entry["message"]:
                raise CheckFailed(f"{self.driver.current_url}: {entry['message']}")
        for entry in self.driver.get_log("performance"):
            message = json.loads(entry["message"])["message"]
            if message["method"] == "Network.requestWillBeSent":
                url = message["params"]["request"]["url"]
                if url.startswith("http"):
                    self.origins.add("/".join(url.split("/")[:3]))

    def image(self):
        """The whole page as a PNG."""
        size = self.driver.execute_cdp_cmd("Page.getLayoutMetrics", {})["cssContentSize"]
        clip = {"x": 0, "y": 0, "width": self.width, "height": size["height"], "scale": 1}
        shown = {"captureBeyondViewport": True, "clip": clip}
        return base64.b64decode(self.driver.execute_cdp_cmd("Page.captureScreenshot", shown)["data"])

    def shot(self, name):
        """Keeps the whole page as an image."""
        if self.shots:
            path = os.path.join(self.shots, f"{self.width}-{next(self.number):02}-{name}.png")
            with open(path, "wb") as file:
                file.write(self.image())

    def scanned(self):
        """What a scanner reads off the screen."""
        import io

        import PIL.Image
        import zxingcpp

        return [code.text for code in zxingcpp.read_barcodes(PIL.Image.open(io.BytesIO(self.image())))]

    def find(self, selector):
        from selenium.webdriver.common.by import By

        return self.driver.find_elements(By.CSS_SELECTOR, selector)

    def one(self, selector):
        """The first of these, on a page that may just be loading."""
        with contextlib.suppress(CheckFailed):
            return until(selector, TIMEOUT, lambda: self.find(selector))[0]
        raise CheckFailed(f"{self.driver.current_url} has no {selector}:\n{self.driver.page_source[:3000]}")

    def steadily(self, read):
        """What is read of a page, although an open order's page loads itself again meanwhile."""
        from selenium.common.exceptions import StaleElementReferenceException

        for _ in range(10):
            with contextlib.suppress(StaleElementReferenceException):
                return read()
        raise CheckFailed(f"{self.driver.current_url} does not stand still")

    def text(self):
        return self.steadily(lambda: self.one("body").text)

    def attribute(self, selector, name):
        return self.steadily(lambda: self.one(selector).get_attribute(name))

    def fill(self, form, **fields):
        for name, value in fields.items():
            field = self.one(f"{form} [name={name}]")
            field.clear()
            field.send_keys(value)

    def choose(self, selector, value):
        from selenium.webdriver.support.select import Select

        Select(self.one(selector)).select_by_value(value)

    def press(self, selector):
        """Presses it. A button sends its form, and this ends when the answer's page is there: on a busy machine the
        browser's driver comes back before the form has left."""
        pressed = self.one(selector)
        sends = pressed.tag_name == "button"
        pressed.click()
        if sends:
            until(f"an answer to {selector}", TIMEOUT, lambda: self.is_gone(pressed))
        self.look()

    def is_gone(self, element):
        """Whether the page of this element has been replaced."""
        from selenium.common.exceptions import StaleElementReferenceException, WebDriverException

        try:
            element.is_enabled()
        except StaleElementReferenceException:
            return True
        except WebDriverException as error:
            # Asked in the moment of the change the driver has no name of its own for it.
            return "does not belong to the document" in str(error)
        return False

    def follow(self, words):
        from selenium.webdriver.common.by import By

        links = self.driver.find_elements(By.PARTIAL_LINK_TEXT, words)
        if not links:
            raise CheckFailed(f"{self.driver.current_url} has no link {words}:\n{self.text()[:1500]}")
        links[0].click()
        until(f"the page behind the link {words}", TIMEOUT, lambda: self.is_gone(links[0]))
        self.look()

    def is_refused(self, code):
        """The page says why something was not done, and names it for programs."""
        self.one(f"[role=alert][data-code={code}]")

    def opens(self, form):
        """Opens what hides a form until it is wanted."""
        self.press(f"details:has({form}) > summary")

    def says(self, words):
        with contextlib.suppress(CheckFailed):
            return until(words, TIMEOUT, lambda: words in self.text())
        raise CheckFailed(f"{self.driver.current_url} does not say {words!r}:\n{self.text()[:1500]}")
