/** Makes a PDF for tests, and finds it in a screenshot. */
import { execFileSync } from "node:child_process";

/** A PDF with one green page that has this text. */
export function greenPdf(text: string): string {
  const drawing = `0 1 0 rg 0 0 595 842 re f 0 g BT /F 40 Tf 60 740 Td (${text}) Tj ET`;
  const objects = [
    "<< /Type /Catalog /Pages 2 0 R >>",
    "<< /Type /Pages /Kids [3 0 R] /Count 1 >>",
    "<< /Type /Page /Parent 2 0 R /MediaBox [0 0 595 842] /Contents 4 0 R /Resources << /Font << /F 5 0 R >> >> >>",
    `<< /Length ${drawing.length} >>\nstream\n${drawing}\nendstream`,
    "<< /Type /Font /Subtype /Type1 /BaseFont /Helvetica >>",
  ];
  let [body, table] = ["%PDF-1.4\n", "xref\n0 6\n0000000000 65535 f \n"];
  for (const [index, object] of objects.entries()) {
    table += `${`${body.length}`.padStart(10, "0")} 00000 n \n`;
    body += `${index + 1} 0 obj\n${object}\nendobj\n`;
  }
  return `${body}${table}trailer\n<< /Size 6 /Root 1 0 R >>\nstartxref\n${body.length}\n%%EOF\n`;
}

/** Whether over 1 % of a screenshot has the colour of that page. */
export function showsGreenPage(screenshot: Uint8Array): boolean {
  const args = "-v error -i - -s 100x100 -pix_fmt rgb24 -f rawvideo -".split(" ");
  const pixels = execFileSync("ffmpeg", args, { input: screenshot }).toString("hex").match(/.{6}/g) ?? [];
  return pixels.filter((colour) => /^0.f.0.$/.test(colour)).length > pixels.length / 100;
}
