/** Converts an image file to a data URL for a model, scaling down large photos. */

/** Longest side; providers scale larger ones to about this themselves. */
const MAX_PX = 1568;
const MAX_FILE_BYTES = 40_000_000;
const AS_THEY_ARE = ['image/png', 'image/jpeg', 'image/webp', 'image/gif'];

export async function readImage(file: File, mostBytes: number): Promise<string> {
  if (file.size > MAX_FILE_BYTES) {
    throw new Error(
      `${file.name} is larger than ${MAX_FILE_BYTES / 1e6} MB. Choose a smaller image.`
    );
  }
  const bitmap = await createImageBitmap(file).catch(() => {
    throw new Error(
      `${file.name} is not a supported image. Choose a PNG, JPEG, WebP, or GIF file.`
    );
  });
  const scale = Math.min(1, MAX_PX / Math.max(bitmap.width, bitmap.height));
  try {
    const fits = scale === 1 && file.size <= mostBytes && AS_THEY_ARE.includes(file.type);
    return await (fits ? dataUrl(file) : scaled(bitmap, scale).then(dataUrl));
  } finally {
    bitmap.close();
  }
}

function scaled(bitmap: ImageBitmap, scale: number): Promise<Blob> {
  const side = (px: number): number => Math.max(1, Math.round(px * scale));
  const canvas = new OffscreenCanvas(side(bitmap.width), side(bitmap.height));
  const pen = canvas.getContext('2d');
  if (pen) {
    pen.fillStyle = 'white'; // JPEG would turn transparent pixels black
    pen.fillRect(0, 0, canvas.width, canvas.height);
    pen.drawImage(bitmap, 0, 0, canvas.width, canvas.height);
  }
  return canvas.convertToBlob({ type: 'image/jpeg', quality: 0.88 });
}

export function dataUrl(blob: Blob): Promise<string> {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.addEventListener('load', () => {
      resolve(reader.result as string);
    });
    reader.addEventListener('error', () => {
      reject(new Error('Could not read the file. Attach it again.'));
    });
    reader.readAsDataURL(blob);
  });
}
