"""Chromium, used as a person uses it."""

import shutil
import time
from collections.abc import Callable
from importlib.resources import files
from pathlib import Path

from selenium import webdriver
from selenium.common.exceptions import WebDriverException
from selenium.webdriver import ActionChains, Keys
from selenium.webdriver.common.by import By
from selenium.webdriver.remote.webelement import WebElement

PATIENCE = 60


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
        for argument in [
            "--headless",
            "--no-sandbox",
            "--disable-background-networking",
            "--disable-dev-shm-usage",
            "--hide-scrollbars",
        ]:
            options.add_argument(argument)
        if is_plain:
            options.add_experimental_option("prefs", {"profile.managed_default_content_settings.javascript": 2})
        self.is_plain = is_plain
        self.driver = webdriver.Chrome(options, webdriver.ChromeService(shutil.which("chromedriver")))
        self.look(360 if is_plain else 1280, "light")

    def look(self, width: int, scheme: str, height: int = 800) -> None:
        """Sets the size of the window, and whether the person prefers light or dark."""
        self.width, self.scheme = width, scheme
        size = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", size)
        features = [{"name": "prefers-color-scheme", "value": scheme}]
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": features})

    def photograph(self, path: Path) -> None:
        height = self.driver.execute_script("return document.documentElement.scrollHeight")
        self.look(self.width, self.scheme, height)
        self.driver.save_screenshot(path)
        self.look(self.width, self.scheme)

    def open(self, address: str) -> None:
        """Opens a page, and keeps it as it is."""

        def is_fresh() -> bool:
            self.driver.get(address)
            return "slow to answer" not in self.text()

        until(is_fresh, self.text)
        self.driver.execute_script("if (typeof timer != 'undefined') clearTimeout(timer), askedAt = Infinity")

    def text(self) -> str:
        return str(self.driver.execute_script("return document.body.innerText"))

    def shows(self, *texts: str) -> None:
        """Waits for texts. With script, a page that updates itself must bring them that way."""

        def has_all() -> bool:
            if all(text in self.text() for text in texts):
                return True
            # Of pages outside the console, none needs a reload.
            is_live = bool(self.driver.find_elements(By.CSS_SELECTOR, "#live, #step, body:not(:has(.brand))"))
            if (self.is_plain or not is_live) and "/action" not in self.driver.current_url:
                self.driver.refresh()
            return False

        until(has_all, lambda: f"{texts} are not all in\n{self.text()}")

    def press(self, label: str, near: str = "") -> None:
        """Follows the first link or button with a label, in a row or a section that has the text `near`."""
        within = f'//*[self::tr or self::section or self::form][contains(., "{near}")]' if near else ""
        quoted = f"'{label}'" if '"' in label else f'"{label}"'
        path = f"{within or '//main'}//*[self::a[@href] or self::button[not(@disabled)]][normalize-space() = {quoted}]"
        self.follow(label, path)

    def follow(self, label: str, path: str) -> None:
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

    def go(self, section: str) -> None:
        """Follows an entry of the navigation, which a narrow screen has in a menu."""
        if self.is_plain:
            self.activate(self.driver.find_element(By.XPATH, '//button[. = "Menu"]'))
        self.follow(section, f'//nav/a[span = "{section}"]')

    def run(self, label: str, near: str = "") -> str:
        """Presses a button, and confirms. Returns the statement that was shown."""
        self.press(label, near)
        statement = self.driver.find_element(By.TAG_NAME, "pre").text
        self.confirm()
        return statement

    def confirm(self) -> None:
        self.follow("the confirmation", '//main//form[@method = "post"]/p/button')

    def fill(self, label: str, text: str) -> None:
        field = self.driver.find_element(
            By.XPATH, f'//label[starts-with(., "{label}")]/input | //*[@aria-label = "{label}"]'
        )
        field.send_keys(text)

    def unfold(self, words: str) -> None:
        self.activate(self.driver.find_element(By.XPATH, f'//summary[contains(., "{words}")]'))

    def activate(self, element: WebElement) -> None:
        if not self.is_plain:
            return element.click()
        for _ in range(200):
            if self.driver.switch_to.active_element == element:
                return ActionChains(self.driver).send_keys(Keys.ENTER).perform()
            ActionChains(self.driver).send_keys(Keys.TAB).perform()
        raise AssertionError(f"the keyboard does not reach {element.text}")

    def check(self) -> None:
        assert not self.faults(), self.driver.current_url

    def faults(self) -> list[str]:
        """Lists what does not fit the screen, markup of users, and serious faults of accessibility."""
        too_wide = "return document.documentElement.scrollWidth - document.documentElement.clientWidth"
        faults = ["it is wider than the screen"] if self.driver.execute_script(too_wide) else []
        clipped = "return [...document.querySelectorAll('.table')].some(one => one.scrollWidth > one.clientWidth)"
        faults += ["a table is wider than its card"] if self.driver.execute_script(clipped) else []
        faults += [element.tag_name for element in self.driver.find_elements(By.CSS_SELECTOR, "img, body script")]
        if not self.is_plain:
            if not self.driver.execute_script("return 'axe' in window"):
                self.driver.execute_script(files("axe_core_python").joinpath("axe.min.js").read_text())
            run = "axe.run({resultTypes: ['violations']}).then(result => arguments[0](result.violations))"
            serious = [one for one in self.driver.execute_async_script(run) if one["impact"] in ("serious", "critical")]
            faults += [f"{one['id']}: {one['nodes'][0]['html'][:200]}" for one in serious]
        return faults
