/** A real browser, for tests of the page: Chromium as Debian packages it. */
import type { Browser, BrowserType } from "playwright-core";
import { needs } from "../../support/permission.ts";

/** The path of Chromium in Debian's package. */
const executablePath = "/usr/bin/chromium";

const windowsLookVariable = "__IS_WSL_TEST__";

/**
 * The parts of Chromium's window that are web pages themselves. No test sees them, and each new profile would load
 * them, which takes several times as long as the page under test.
 */
const windowFeatures = ["WebUIOmniboxPopup", "WebUIOmniboxAimPopup", "PreloadTopChromeWebUI", "InitialWebUI"];

/** The features that Playwright 1.65 disables in Chromium on Linux. A second `--disable-features` replaces its list. */
const playwrightFeatures = [
  ...["AvoidUnnecessaryBeforeUnloadCheckSync", "DestroyProfileOnBrowserClose", "HttpsUpgrades"],
  ...["HttpsFirstBalancedModeAutoEnable", "LensOverlay", "MediaRouter", "PaintHolding"],
  ...["ThirdPartyStoragePartitioning", "AvoidCorsURLLoaderRestartOnRedirect", "OptimizationHints"],
  ...["NetworkTimeServiceQuerying", "AimEnabled", "PreconnectToSearch"],
];

/** Disables the browser's own background requests: the tests check which servers the page contacts. */
const args = [...["--disable-gpu", "--disable-quic", "--no-first-run"], ...[
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
], `--disable-features=${[...playwrightFeatures, ...windowFeatures].join()}`];

/** Options in the definition of a test that needs the browser. */
interface BrowserTest {
  readonly ignore: boolean;
  /**
   * All tests of a file share one browser, because it starts more slowly than most tests run. So it outlives each
   * test.
   */
  readonly sanitizeOps: false;
  readonly sanitizeResources: false;
}

let shared: Promise<Browser> | undefined;
let isShared = false;

/**
 * Returns the options for a test that needs the browser. If there is none, the test is ignored, and the reason is
 * printed.
 */
export function needsBrowser(): BrowserTest {
  const shares = { sanitizeOps: false, sanitizeResources: false } as const;
  const { ignore } = needs("read", "write", "net", "env", "run", "sys");
  if (ignore || hasChromium()) {
    if (!ignore && !isShared) Deno.test.afterAll(async () => await (await shared)?.close());
    isShared = true;
    return { ignore, ...shares };
  }
  console.info(`Tests of the page are ignored: they need ${executablePath} (apt install chromium).`);
  return { ignore: true, ...shares };
}

/** Returns the browser that all tests of a file share. Each test opens its own pages, with a separate profile. */
export function openBrowser(): Promise<Browser> {
  return shared ??= launchBrowser();
}

/**
 * Starts the browser with a new profile, which is removed when the browser is closed. `names` maps host names to IP
 * addresses, in place of DNS. `program` starts Chromium in another way, for example in another network. `flags` are
 * added to the usual ones.
 */
export async function launchBrowser(
  names: Readonly<Record<string, string>> = {},
  program = executablePath,
  flags: readonly string[] = [],
): Promise<Browser> {
  const chromium = await importChromium();
  const rules = Object.entries(names).map(([name, ip]) => `MAP ${name} ${ip}`);
  return await chromium.launch({
    executablePath: program,
    args: [...args, ...flags, `--host-resolver-rules=${rules.join()}`],
  });
}

/**
 * While Playwright is imported, it reads `/proc/sys` to detect Windows (WSL), for which Deno would require all
 * permissions. This variable postpones the check until Playwright needs the result, which never happens here. The
 * variable stays set, because tests that run at the same time share the environment and may be importing Playwright.
 */
async function importChromium(): Promise<BrowserType> {
  Deno.env.set(windowsLookVariable, "1");
  return (await import("playwright-core")).chromium;
}

function hasChromium(): boolean {
  try {
    return Deno.statSync(executablePath).isFile;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}
