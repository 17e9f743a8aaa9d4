import '@xyflow/react/dist/style.css';
import './canvas.css';
import './lab.css';
import './sidebar.css';
import '../src/generated/lab.css';
import './output.css';
import './starters.css';
