"""Chromium, used as a person uses it."""

import os
import shutil
import time
from collections.abc import Callable
from importlib.resources import files

from selenium import webdriver
from selenium.common.exceptions import WebDriverException
from selenium.webdriver import ActionChains, Keys
from selenium.webdriver.common.by import By
from selenium.webdriver.remote.webelement import WebElement

PATIENCE = 30


def until(condition: Callable[[], object], what: Callable[[], str]) -> None:
    end = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < end, what()
        time.sleep(0.1)


class Browser:
    """A plain browser has no script and no mouse, and is 360 pixels wide."""

    def __init__(self, is_plain: bool) -> None:
        options = webdriver.ChromeOptions()
        # Chromium's sandbox refuses root, and the browser sees only our own pages.
        for argument in ["--headless", "--no-sandbox", "--disable-background-networking", "--disable-dev-shm-usage"]:
            options.add_argument(argument)
        if is_plain:
            options.add_experimental_option("prefs", {"profile.managed_default_content_settings.javascript": 2})
        self.is_plain = is_plain
        self.driver = webdriver.Chrome(options, webdriver.ChromeService(shutil.which("chromedriver")))
        size = {"width": 360 if is_plain else 1100, "height": 700, "deviceScaleFactor": 1, "mobile": False}
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", size)

    def text(self) -> str:
        return str(self.driver.execute_script("return document.body.innerText"))

    def shows(self, *texts: str) -> None:
        """Waits for texts. With script the page must bring them by itself."""

        def has_all() -> bool:
            if all(text in self.text() for text in texts):
                return True
            if self.is_plain and self.driver.find_elements(By.ID, "live"):
                self.driver.refresh()
            return False

        until(has_all, lambda: f"{texts} are not all in\n{self.text()}")

    def press(self, label: str, near: str = "") -> None:
        """Follows the first link or button with a label, in a row or a section that has the text `near`."""
        within = f'//*[self::tr or self::section or self::form][contains(., "{near}")]' if near else ""
        quoted = f"'{label}'" if '"' in label else f'"{label}"'
        path = f"{within}//*[self::a[@href] or self::button[not(@disabled)]][normalize-space() = {quoted}]"
        page = self.driver.find_element(By.TAG_NAME, "html")

        def is_pressed() -> bool:
            try:
                self.activate(self.driver.find_element(By.XPATH, path))
            except WebDriverException:
                # An update has replaced it.
                return False
            return True

        until(is_pressed, lambda: f"{label} cannot be pressed in\n{self.text()}")
        until(
            lambda: self.driver.find_elements(By.TAG_NAME, "html") not in ([], [page]), lambda: f"{label} leads nowhere"
        )
        until(lambda: self.driver.execute_script("return document.readyState") == "complete", self.text)
        self.check()

    def run(self, label: str, near: str = "") -> str:
        """Presses a button, and confirms. Returns the statement that was shown."""
        self.press(label, near)
        statement = self.driver.find_element(By.TAG_NAME, "pre").text
        self.press("Run this")
        return statement

    def fill(self, label: str, text: str) -> None:
        field = self.driver.find_element(By.XPATH, f'//label[starts-with(., "{label}")]/*')
        field.send_keys(text)

    def activate(self, element: WebElement) -> None:
        if not self.is_plain:
            return element.click()
        for _ in range(200):
            if self.driver.switch_to.active_element == element:
                return ActionChains(self.driver).send_keys(Keys.ENTER).perform()
            ActionChains(self.driver).send_keys(Keys.TAB).perform()
        raise AssertionError(f"the keyboard does not reach {element.text}")

    def check(self) -> None:
        """Checks that the page fits the screen, has no markup of users, and has no serious fault of accessibility."""
        title = self.driver.current_url.split("/", 3)[3].split("?")[0] or "sites"
        if folder := os.environ.get("GUNDB_SCREENSHOTS"):
            self.driver.save_screenshot(f"{folder}/{title}{'-plain' if self.is_plain else ''}.png")
        too_wide = "return document.documentElement.scrollWidth - document.documentElement.clientWidth"
        assert self.driver.execute_script(too_wide) == 0, f"{title} is wider than the screen"
        assert not self.driver.find_elements(By.CSS_SELECTOR, "img, body script")
        if not self.is_plain:
            self.driver.execute_script(files("axe_core_python").joinpath("axe.min.js").read_text())
            found = self.driver.execute_async_script("axe.run().then(result => arguments[0](result.violations))")
            serious = [one for one in found if one["impact"] in ("serious", "critical")]
            assert not [(one["id"], one["nodes"][0]["html"]) for one in serious], title
