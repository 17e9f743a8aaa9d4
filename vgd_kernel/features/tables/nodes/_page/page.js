// Draws a report's charts: on screen in the theme's colors, and as SVG for print, whose width is
// known in advance. JupyterLab's tab sets the theme and requests printing.

const PAPER_WIDTH = 976; // A4 within its margins, at the zoom of page.css
const PAPER = { ink: '#1c2330', quiet: '#5f6b7c', line: '#e3e6eb', land: '#eef0f3' };
const { figures, colors, separators } = JSON.parse(document.getElementById('figures').textContent);

function onScreen() {
  const style = getComputedStyle(document.documentElement);
  const names = Object.keys(PAPER);
  return Object.fromEntries(names.map(name => [name, style.getPropertyValue(`--${name}`).trim()]));
}

function styled(figure, { ink, quiet, line, land }) {
  const axis = {
    automargin: true,
    gridcolor: line,
    zerolinecolor: line,
    linecolor: line,
    tickfont: { color: quiet },
    title: { font: { color: quiet, size: 12 }, standoff: 8 }
  };
  const layout = {
    colorway: colors,
    separators,
    font: { family: getComputedStyle(document.body).fontFamily, size: 12, color: ink },
    paper_bgcolor: 'rgba(0,0,0,0)',
    plot_bgcolor: 'rgba(0,0,0,0)',
    margin: { l: 8, r: 8, t: figure.layout.annotations ? 22 : 8, b: 8 },
    bargap: 0.25,
    barcornerradius: 2,
    legend: { orientation: 'h', x: 0, y: 1, xref: 'container', yref: 'container', yanchor: 'top' },
    xaxis: { ...axis, showgrid: false, showline: true },
    yaxis: { ...axis, separatethousands: true },
    geo: {
      bgcolor: 'rgba(0,0,0,0)',
      landcolor: land,
      countrycolor: '#9498a0',
      showcoastlines: false
    }
  };
  if (figure.data.some(trace => trace.type === 'histogram')) layout.bargap = 0.04;
  return structuredClone({ data: figure.data, layout: { ...figure.layout, template: { layout } } });
}

async function draw() {
  for (const [at, box] of document.querySelectorAll('.chart').entries()) {
    const config = { responsive: true, displayModeBar: false };
    try {
      await Plotly.react(box, { ...styled(figures[at], onScreen()), config });
      const across = box.closest('.row').children.length;
      const width = (PAPER_WIDTH + 16) / across - 16 - 38;
      const height = Number.parseInt(box.style.getPropertyValue('--height'));
      const image = box.nextElementSibling;
      image.src = await Plotly.toImage(styled(figures[at], PAPER), {
        format: 'svg',
        width,
        height
      });
    } catch (error) {
      box.textContent = `Could not render the chart: ${error.message}`;
      box.nextElementSibling.alt = box.textContent;
    }
  }
  document.body.dataset.drawn = 'true';
}

const isDark = matchMedia('(prefers-color-scheme: dark)').matches;
document.documentElement.dataset.theme ??= isDark ? 'dark' : 'light';
const drawn = draw();
addEventListener('message', event => {
  if (event.source === parent && event.data === 'print') void drawn.then(() => print());
});
