// Uses what a server on a JVM does: channels, selectors, maps, locks and children.

import java.net.*;
import java.nio.ByteBuffer;
import java.nio.channels.*;
import java.nio.file.*;

class Runtime {
    public static void main(String[] words) throws Exception {
        var path = Path.of(words[0], "file");
        Files.writeString(path, "content");
        Files.copy(path, path.resolveSibling("copy"), StandardCopyOption.COPY_ATTRIBUTES);
        var file = FileChannel.open(path, StandardOpenOption.READ, StandardOpenOption.WRITE);
        file.lock();
        var mapped = file.map(FileChannel.MapMode.READ_WRITE, 0, 7);
        mapped.put((byte) 'C');
        mapped.force();

        var listener = ServerSocketChannel.open().bind(new InetSocketAddress("127.0.0.1", 0));
        var sender = SocketChannel.open(listener.getLocalAddress());
        for (var option : sender.supportedOptions()) {
            sender.getOption(option);
        }
        var receiver = listener.accept();
        var selector = Selector.open();
        receiver.configureBlocking(false).register(selector, SelectionKey.OP_READ);
        file.transferTo(0, 7, sender);
        selector.select();
        var buffer = ByteBuffer.allocate(7);
        receiver.read(buffer);
        System.out.println(new String(buffer.array()));

        DatagramChannel.open().bind(null).close();
        System.out.println(NetworkInterface.getByName("lo").isLoopback());
        System.out.println(new ProcessBuilder("sh", "-c", "exit 3").start().waitFor());
    }
}
